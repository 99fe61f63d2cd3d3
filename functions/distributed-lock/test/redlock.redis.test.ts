// @ts-expect-error The package does not declare its types.
import Redlock from "redlock";
import { beforeAll, describe, it } from "vitest";
import type { LockSpace } from "../../../durable-objects/distributed-lock/lock-space.ts";
import type { AcquireRequest } from "../../../durable-objects/distributed-lock/queue/lock-queue.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useBareRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { spaceKeys } from "../../../shared/protocols/distributed-lock/redis-keys.ts";
import { createRedisSpace } from "./redis-space.ts";

interface RedlockClient {
  acquire(
    keys: readonly string[],
    ttlMs: number,
    settings?: Readonly<Record<"retryCount" | "retryDelay" | "retryJitter", number>>,
  ): Promise<{ release(): Promise<unknown> }>;
}

/** How often each side takes the lock. */
const TURNS = Number(process.env["REDLOCK_TURNS"] ?? 50);
const TTL_MS = 60_000;

const nodes = [1, 2, 3].map(() => useBareRedis());
const keys = spaceKeys({ instance: "i", tenant: "t", space: "s" });
let space: LockSpace;
let redlock: RedlockClient;

beforeAll(() => {
  ({ space } = createRedisSpace(
    memorySql(),
    nodes.map(({ port }) => ({ port, keys })),
  ));
  redlock = new Redlock(
    nodes.map(({ direct }) => direct),
    { retryCount: 0 },
  );
});

function acquire(waitMs: number) {
  const id = crypto.randomUUID();
  const sent: AcquireRequest = {
    lock: "a",
    owner: "us",
    ttlMs: TTL_MS,
    waitMs,
    maxHoldMs: TTL_MS,
    request: id,
    call: id,
    isRemembered: false,
    waitedMs: 0,
  };
  return space.acquire(sent);
}

describe("a Redlock client on the same nodes", () => {
  it("takes turns with this service", { timeout: 600_000 }, async ({ expect }) => {
    const key = keys.lock("a");
    const patient = { retryCount: 200, retryDelay: 5, retryJitter: 5 };
    for (let turn = 0; turn < TURNS; turn += 1) {
      const ours = await acquire(30_000);
      if (ours.kind !== "granted") throw new Error(`turn ${turn}: ${ours.kind}`);
      await expect(redlock.acquire([key], TTL_MS)).rejects.toThrow();
      expect(space.release("a", ours.lease, "op")).toBe("released");
      const theirs = await redlock.acquire([key], TTL_MS, patient);
      expect(await acquire(0)).toMatchObject({ kind: "held", holder: null });
      const next = acquire(30_000);
      await theirs.release();
      const after = await next;
      if (after.kind !== "granted") throw new Error(`turn ${turn}: ${after.kind}`);
      expect(after.fence).toBeGreaterThan(ours.fence);
      expect(space.release("a", after.lease, "op")).toBe("released");
    }
  });

  it("never holds the lock at the same time as this service", { timeout: 600_000 }, async ({
    expect,
  }) => {
    let holders = 0;
    const served = { us: 0, them: 0 };
    const hold = async (who: keyof typeof served) => {
      holders += 1;
      expect(holders).toBe(1);
      await new Promise((resolve) => setImmediate(resolve));
      served[who] += 1;
      holders -= 1;
    };
    const us = async () => {
      for (let turn = 0; turn < TURNS; turn += 1) {
        let ours = await acquire(30_000);
        // Clients that poll can win many times in a row.
        while (ours.kind === "held") ours = await acquire(30_000);
        if (ours.kind !== "granted") throw new Error(ours.kind);
        await hold("us");
        space.release("a", ours.lease, "op");
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    };
    const them = async () => {
      const patient = { retryCount: 5_000, retryDelay: 5, retryJitter: 5 };
      for (let turn = 0; turn < TURNS; turn += 1) {
        const theirs = await redlock.acquire([keys.lock("a")], TTL_MS, patient);
        await hold("them");
        await theirs.release();
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    };
    await Promise.all([us(), them()]);
    expect(served).toEqual({ us: TURNS, them: TURNS });
  });
});
