/**
 * @module
 * Redis applies every command, but all its replies are lost.
 */
import { afterAll, beforeAll, describe, it, vi } from "vitest";
import { depsFor } from "../../runtime/deps.ts";
import type { Kv, KvError, Values } from "../index.ts";
import { BOARD, envOf, newName, POLICY, TRANSPORTS } from "./transports.ts";

/** The number of lost replies, keyed by the client name in the Redis URL. */
const losing = new Map<string, number>();

beforeAll(() => {
  const real = globalThis.fetch;
  vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
    const response = await real(url, init);
    const [, client = ""] = /\/~([\w-]+)/.exec(`${url}`) ?? [];
    const lost = losing.get(client);
    if (lost === undefined) return response;
    losing.set(client, lost + 1);
    await response.text();
    throw new TypeError("Network connection lost.");
  });
});
afterAll(() => void vi.restoreAllMocks());

interface Options {
  readonly deadlineMs: number;
  readonly idempotencyKey?: string;
}

const retryOf = ({ idempotencyKey }: Partial<KvError>) =>
  idempotencyKey ? { idempotencyKey } : {};

interface Write {
  /** Increments the counted value by one. */
  write(kv: Kv, name: string, options: Options): Promise<unknown>;
  count(kv: Kv, name: string): Promise<number | undefined>;
}

const scores = async (kv: Kv, name: string) =>
  (await kv.leaderboard(name, BOARD).rank("ada"))?.score ?? 0;
const messages = async (kv: Kv, name: string) =>
  (
    await kv
      .topic(name)
      .stats()
      .catch(() => null)
  )?.length ?? 0;
/** A duplicate would be rejected. */
const key = (of: (kv: Kv) => Values): Write => ({
  write: (kv, name, options) => of(kv).set(name, 1, { ...options, ifAbsent: true }),
  count: async (kv, name) => (await of(kv).get<number>(name)) ?? 0,
});

const WRITES: Record<string, Write> = {
  submit: {
    write: (kv, name, options) => kv.leaderboard(name).submit("ada", 1, options),
    count: scores,
  },
  submitAll: {
    write: (kv, name, options) =>
      kv.leaderboard(name).submitAll([{ member: "ada", score: 1 }], options),
    count: scores,
  },
  settle: {
    write: (kv, name, options) => kv.rateLimit(name).settle("ada", 1, options),
    count: async (kv, name) =>
      POLICY.limit - (await kv.rateLimit(name, POLICY).usage("ada")).remaining,
  },
  "limiter.settle": {
    write: (kv, name, options) => kv.limiter({ name, ...POLICY }).settle("ada", 1, options),
    count: async (kv, name) =>
      POLICY.limit - (await kv.limiter({ name, ...POLICY }).usage("ada")).remaining,
  },
  send: { write: (kv, name, options) => kv.topic(name).send(1, options), count: messages },
  sendAll: {
    write: (kv, name, options) => kv.topic(name).sendAll([{ payload: 1 }], options),
    count: messages,
  },
  "ring.set": key((kv) => kv.ring),
  "quorum.set": key((kv) => kv.quorum),
  "shards.set": key((kv) => kv.shards),
};

describe.concurrent.for(Object.entries(TRANSPORTS))(
  "while all Redis replies are lost, %s",
  ([, transport]) => {
    it.concurrent.for(Object.entries(WRITES))(
      "%s counts once",
      async ([, { write, count }], { expect }) => {
        const name = newName().slice(0, 20);
        const kv = transport(envOf(name));
        expect(await count(kv, name)).toBe(0);
        // Fills the caches, so that the write itself is the first thing to be lost.
        if (count === messages) await write(kv, name, { deadlineMs: 50_000 });
        const before = await count(kv, name);
        losing.set(name, 0);
        let error: Partial<KvError> = {};
        // On a stalled machine, the deadline can pass before anything is sent.
        do {
          const options = { deadlineMs: 2_000, ...retryOf(error) };
          error = Object(await write(kv, name, options).catch((thrown) => thrown));
        } while (losing.get(name) === 0 && error.retryable);
        expect(error).toMatchObject({
          name: "KvError",
          outcome: expect.stringMatching(/unknown|not_applied/),
        });
        expect(losing.get(name)).toBeGreaterThan(0);
        losing.delete(name);
        if (error.outcome === "not_applied") expect(await count(kv, name)).toBe(before);
        await write(kv, name, { deadlineMs: 50_000, ...retryOf(error) });
        expect(await count(kv, name)).toBe(Number(before) + 1);
      },
    );

    it.concurrent("a call counts once if Redis recovers before its retry", async ({ expect }) => {
      const name = newName().slice(0, 20);
      const own = envOf(name);
      const kv = transport(own);
      await scores(kv, name);
      // Redis recovers as soon as the endpoint has given up.
      const { metrics } = depsFor(own, { deadlineMs: 1, waitUntil() {} }).isolate;
      const statuses: number[] = [];
      vi.spyOn(metrics, "countReply").mockImplementation((_, { status }) => {
        statuses.push(status);
        losing.delete(name);
      });
      losing.set(name, 0);
      expect(await kv.leaderboard(name).submit("ada", 1, { deadlineMs: 50_000 })).toMatchObject({
        score: 1,
      });
      expect(statuses[0]).toBeGreaterThan(500);
      expect(await scores(kv, name)).toBe(1);
    });
  },
);
