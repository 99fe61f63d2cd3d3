/**
 * @module
 * Real Durable Objects behind stubs that fail.
 */
import { env } from "cloudflare:workers";
import { describe, expect, it } from "vitest";
import { deadlineAfter } from "../../../../shared/kernel/deadline.ts";
import { storeTraffic } from "../../../../shared/kernel/store-calls/store-traffic.ts";
import { after } from "../../../../shared/kernel/time.ts";
import {
  callNamedObject,
  createObjectLookup,
  objectBinding,
} from "../../../runtime/durable-object-call.ts";
import type { Kv } from "../../index.ts";
import { newName, TRANSPORTS } from "../transports.ts";

/** An `env` whose next call of the lock's `method` fails as it does when Cloudflare resets the object. */
function resetDuring(method: string) {
  const calls: unknown[] = [];
  const getByName = (name: string) => {
    const stub = Object(env).LOCK_SERVER.getByName(name);
    const get =
      (_: object, called: string) =>
      async (...given: unknown[]) => {
        if (called !== method || calls.push(given) > 1) return await stub[called](...given);
        throw Object.assign(new Error("It was reset."), {
          overloaded: true,
          durableObjectReset: true,
        });
      };
    return new Proxy({}, { get });
  };
  return { calls, own: { ...env, LOCK_SERVER: { getByName } } };
}

describe.each(Object.entries(TRANSPORTS))(
  "after a reset of the lock's object, %s",
  (_, connect) => {
    it("a release is retried", async () => {
      const { calls, own } = resetDuring("release");
      const [kv, name] = [connect(own), newName()];
      await kv.lock(name, () => {});
      expect(calls.length).toBeGreaterThan(1);
      expect(await kv.lock(name, () => "free", { waitMs: 0 })).toBe("free");
    });

    it("another call keeps its pause", async () => {
      const { calls, own } = resetDuring("inspect");
      const input = { path: { space: "main", name: newName() }, deadlineMs: 10_000 };
      const { error } = await connect(own).request(
        "GET /distributed-lock/{space}/locks/{name}",
        input,
      );
      expect([error?.retryAfterMs, calls.length]).toEqual([10_000, 1]);
    });
  },
);

it("a waiter that leaves during a reset still withdraws its request", async () => {
  const { calls, own } = resetDuring("leave");
  const [kv, name, leave] = [TRANSPORTS["in a Worker"](own), newName(), new AbortController()];
  const state = () =>
    kv.request("GET /distributed-lock/{space}/locks/{name}", { path: { space: "main", name } });
  await kv.lock(name, async () => {
    const waiting = kv.lock(name, () => {}, { signal: leave.signal }).catch(() => {});
    await expect.poll(state).toMatchObject({ data: { waiting: 1 } });
    leave.abort();
    await waiting;
    await expect.poll(state).toMatchObject({ data: { waiting: 0 } });
  });
  expect(calls).toHaveLength(2);
});

const REWORDED = { availabilityProbe: () => Promise.reject(new TypeError("No such method.")) };

it.for([
  ["this runtime's error", env],
  ["another wording", { SSTABLE_STORE: { getByName: () => REWORDED } }],
] as const)("a probe finds that an object is back, given %s", async ([, bindings]) => {
  let nowMs = Date.now();
  const clock = () => nowMs;
  const scope = () => ({
    traffic: storeTraffic(clock),
    deadline: deadlineAfter(clock, 60_000),
    after,
    clock,
  });
  const object = {
    of: objectBinding("SSTABLE_STORE"),
    objects: createObjectLookup(bindings),
    name: newName(),
  };
  const call = (invoke: () => Promise<string>) =>
    callNamedObject(scope(), object, { outcome: "unknown", timeoutMs: 500 }, invoke).catch(
      (error) => error.storeCode,
    );
  for (const pauseMs of [4_000, 1_000]) {
    await call(() => Promise.reject(new Error("Network connection lost.")));
    nowMs += pauseMs;
  }
  expect(await call(async () => "served")).toBe("served");
});

describe.concurrent("an object that lacks the method", () => {
  /** The runtime itself reports the missing method. */
  const lacking = (binding: string) => ({
    getByName(name: string) {
      const stub = Object(env)[binding].getByName(name);
      const call = (...given: unknown[]) => stub.noSuchMethod(...given);
      return new Proxy({}, { get: () => call });
    },
  });
  const policy = {
    name: "api",
    algorithm: "fixed-window",
    limit: 2,
    windowMs: 60_000,
    onError: "closed",
  } as const;

  it.for<[string, (kv: Kv) => Promise<unknown>]>([
    ["SSTABLE_STORE", (kv) => kv.store(newName()).increment("n", { deadlineMs: 1_000 })],
    ["LOCK_SERVER", (kv) => kv.lock(newName(), () => {}, { waitMs: 0 })],
    ["LIMIT_COUNTER", (kv) => kv.limiter(policy).check("ann", { deadlineMs: 1_000 })],
  ])("fails a call to %s as retryable and not applied", async ([binding, call], { expect }) => {
    const own = { ...env, RATE_LIMIT_STORE: "durable-objects", [binding]: lacking(binding) };
    await expect(call(TRANSPORTS["in a Worker"](own))).rejects.toMatchObject({
      code: "durable_object_unavailable",
      retryable: true,
      outcome: "not_applied",
      detail: expect.stringContaining("another version"),
    });
  });
});
