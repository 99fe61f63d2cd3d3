/**
 * @module
 * Faults and load together: one busy key takes mixed operations through the client, while requests and responses are lost,
 * and some retries are held back until the key has forgotten their first attempt.
 */
import { env, waitUntil } from "cloudflare:workers";
import { expect, inject, it } from "vitest";
import { createClient, KvError } from "../../../../shared/client/index.ts";
import { FIRST_ATTEMPT_TIMEOUT_MS } from "../../../../shared/client/limits.ts";
import type { Values } from "../../../../shared/client/patterns/key-value/methods.ts";
import type { Fetch } from "../../../../shared/client/platform/abortable.ts";
import { History, type PendingCall } from "../../../../shared/histories/history.ts";
import { checkLinearizable } from "../../../../shared/histories/linearizability.ts";
import {
  type Condition,
  type KeyValueCall,
  type KeyValueResult,
  registerModel,
} from "../../../../shared/histories/register-model.ts";
import { RESULT_MARGIN_MS } from "../../../../shared/kernel/idempotency.ts";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import service from "../../../index.ts";
import { newName } from "../transports.ts";
import { fillStore } from "./fill-store.ts";

/** More applied writes than a key remembers. The sorted store gets most of them from `fillStore`. */
const WRITES = { store: 20, ring: 66, quorum: 66, shards: 66, items: 130 };
const HELD_KINDS = ["set", "delete", "create", "replace", "swap"] as const;
const MIX = [...HELD_KINDS, "set", "set", "set", "update", "read"] as const;
const LOSS_RATE = 0.1;
const CALLERS = 3;

type Keys = Values<object>;

const CONTEXT = { waitUntil, passThroughOnException() {}, props: {} } as ExecutionContext;
const deliver: Fetch = async (url, init) =>
  await service.fetch(new Request(url, init) as never, env as never, CONTEXT);

function lossyLink(random: () => number): Fetch {
  return async (url, init) => {
    const draw = random();
    if (draw >= LOSS_RATE) return await deliver(url, init);
    if (draw < LOSS_RATE / 2) await deliver(url, init);
    throw new TypeError("fetch failed");
  };
}

/**
 * An item's cached value stays until a write resolves, although Postgres already rejects conditions by the new version. So
 * only reads from Postgres are linearizable while other callers write.
 */
function bypassingCache(link: Fetch): Fetch {
  return (url, init) =>
    link(init.method === "GET" ? `${url.split("?")[0]}?cache=bypass` : url, init);
}

function deferred() {
  let resolve = () => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}

/** Delivers requests until a write has been applied. Its response, and all later requests, then wait for `release`. */
function stallingLink() {
  const [applied, released] = [deferred(), deferred()];
  let isStalled = false;
  const fetch: Fetch = async (url, init) => {
    if (isStalled) await released.promise;
    init.signal?.throwIfAborted();
    const response = await deliver(url, init);
    if (init.method === "GET" || !response.ok) return response;
    isStalled = true;
    applied.resolve();
    await released.promise;
    return response;
  };
  return { fetch, applied: applied.promise, release: released.resolve };
}

/** Drops the response to the first write. Its retries stay in transit until `release`, even if they time out. */
function delayingLink() {
  const [applied, released] = [deferred(), deferred()];
  const retries: Promise<Response>[] = [];
  let isApplied = false;
  const fetch: Fetch = async (url, init) => {
    if (isApplied) {
      const retry = released.promise.then(() => deliver(url, { ...init, signal: null }));
      retries.push(retry);
      return await retry;
    }
    const response = await deliver(url, init);
    if (!response.ok) return response;
    isApplied = true;
    applied.resolve();
    throw new TypeError("fetch failed");
  };
  const release = async () => {
    released.resolve();
    await Promise.all(retries);
  };
  return { fetch, applied: applied.promise, release };
}

const HELD_WRITES = [
  ...HELD_KINDS.map((kind) => [kind, stallingLink] as const),
  ["set", delayingLink],
  ["delete", delayingLink],
] as const;

/** Runs operations on a key, and records them. */
function createRecorder(key: string) {
  let ticks = 0;
  const history = new History<KeyValueCall, KeyValueResult>(() => ++ticks);
  /** Returns `done`, or the outcome of the error. */
  async function run(keys: Keys, kind: (typeof MIX)[number], idempotencyKey?: string) {
    const value = `${kind}-${++ticks}`;
    let pending: PendingCall<KeyValueResult> | undefined;
    const begin = (call: KeyValueCall) => {
      pending = history.begin(value, key, call);
      return pending;
    };
    const read = async () => {
      const reading = begin({ kind: "read" });
      const record = await keys.entry<string>(key);
      reading.ended({ kind: "found", record });
      return record;
    };
    const set = async (options: object, condition: { only?: Condition } = {}) => {
      const writing = begin({ kind: "write", value, ...condition });
      writing.ended({ kind: "done", version: (await keys.set(key, value, options)).version });
    };
    const operations = {
      read,
      set: () => set(idempotencyKey === undefined ? {} : { idempotencyKey }),
      create: () => set({ ifAbsent: true }, { only: { kind: "absent" } }),
      replace: () => set({ ifVersion: "*" }, { only: { kind: "present" } }),
      async swap() {
        const { version = "none" } = (await read()) ?? {};
        await set({ ifVersion: version }, { only: { kind: "version", version } });
      },
      async delete() {
        const deleting = begin({ kind: "delete" });
        await keys.delete(key);
        deleting.ended({ kind: "done" });
      },
      async update() {
        await keys.update<string>(key, (old) => {
          pending?.notApplied();
          begin({
            kind: "write",
            value,
            only: old === null ? { kind: "absent" } : { kind: "value", value: old },
          });
          return value;
        });
        pending?.ended({ kind: "done" });
      },
    };
    try {
      await operations[kind]();
      return "done";
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      if (error.outcome === "unknown" || error.outcome === "applied") pending?.unknown();
      else if (error.status === 412) pending?.ended({ kind: "refused" });
      else pending?.notApplied();
      return error.outcome;
    }
  }
  return { history, run };
}

it.for(["store", "ring", "quorum", "shards", "items"] as const)(
  "a busy key of kv.%s stays linearizable while responses are lost or late",
  { tags: ["exhaustive", "race"], timeout: 180_000 },
  async (pattern, { annotate }) => {
    const key = newName();
    const open = (fetch: Fetch): Keys => {
      const kv = createClient({
        url: "http://x",
        key: inject("apiKey"),
        fetch,
        deadlineMs: 50_000,
      });
      return pattern === "store" ? kv.store(key) : kv[pattern];
    };
    const { history, run } = createRecorder(key);
    const direct = open(deliver);
    /** Makes the write's condition hold, and its effect visible. */
    const prepareFor = (kind: string) => run(direct, kind === "create" ? "delete" : "set");

    const held = [];
    for (const [kind, createLink] of HELD_WRITES) {
      expect(await prepareFor(kind)).toBe("done");
      const link = createLink();
      held.push({ kind, link, outcome: run(open(link.fetch), kind) });
      await link.applied;
      await run(direct, "read");
    }
    expect(await run(direct, "set", "kv-minute-witness")).toBe("done");
    // A stalled machine may need a second attempt, whose deadline is twice as long.
    const evictable = scheduler.wait(2 * FIRST_ATTEMPT_TIMEOUT_MS + RESULT_MARGIN_MS);

    if (pattern === "store") await fillStore(key);
    await evictable;
    let writes = 0;
    const keepBusy = async (_: unknown, caller: number) => {
      const random = seededRandom(inject("propertySeed") + caller);
      const link = lossyLink(random);
      const keys = open(pattern === "items" ? bypassingCache(link) : link);
      while (writes < WRITES[pattern]) {
        const kind = MIX[Math.floor(random() * MIX.length)] ?? "set";
        if ((await run(keys, kind)) === "done" && kind !== "read") writes += 1;
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, keepBusy));
    // If the key still remembered the witness, which is newer than the held writes, this would be a mismatch.
    await expect(
      direct.set(key, "other", { idempotencyKey: "kv-minute-witness", ifVersion: "none" }),
    ).rejects.toMatchObject({ code: "precondition_failed" });

    for (const { kind, link, outcome } of held) {
      await prepareFor(kind);
      expect(await Promise.race([outcome, "pending"])).toBe("pending");
      await link.release();
      await outcome;
      await run(direct, "read");
    }
    const operations = history.operations();
    const unknown = operations.filter(({ ended }) => ended === null).length;
    await annotate(`${pattern}: ${unknown} of ${operations.length} outcomes are unknown`);
    expect(checkLinearizable(registerModel, operations, { stepsMax: 1_000_000 })).toEqual({
      kind: "linearizable",
    });
    for (const { outcome } of held) expect(await outcome).toBe("unknown");
  },
);
