/** @module Shared fixture for the tests of `handleAll`. */
import { runDurableObjectAlarm } from "cloudflare:test";
import { vi } from "vitest";
import {
  type BatchHandlerOptions,
  type ConsumedBatchMessage,
  consumers,
} from "../../consumers/index.ts";
import { RateLimitWait } from "../../consumers/rate-limit-wait.ts";
import { createConsumedTopic, redis, until } from "./fixture.ts";

export const numbered = (length: number, from = 0) =>
  Array.from({ length }, (_, n) => ({ payload: from + n }));

/** A new topic whose group `g` has `handleAll`. */
export function createBatchedTopic({
  handleAll = () => {},
  ...settings
}: Partial<BatchHandlerOptions<object>> = {}) {
  const consumed = createConsumedTopic();
  const calls: ConsumedBatchMessage[][] = [];
  const g: BatchHandlerOptions<object> = {
    retryMs: 1,
    ...settings,
    handleAll: (messages, ...rest) => calls.push([...messages]) && handleAll(messages, ...rest),
  };
  consumers({ [consumed.name]: { g } });
  const group = consumed.topic.group("g");
  return {
    ...consumed,
    group,
    calls,
    sizes: () => calls.map(({ length }) => length),
    drained: () =>
      until(async () => {
        const { lag, pending } = await consumed.stats();
        return lag + pending === 0;
      }),
    async deadPayloads() {
      const payloads: unknown[] = [];
      for await (const { payload } of group.deadLetters()) payloads.push(payload);
      return payloads.toSorted((a, b) => Number(a) - Number(b));
    },
    /** Starts the successor of an object that has crashed, without waiting for its alarm or the visibility timeouts. */
    async restart() {
      await consumed.expireDeliveries();
      await redis("HDEL", consumed.groupKeys.group, "quiet");
      await runDurableObjectAlarm(consumed.object()).catch(() => {});
    },
  };
}

/**
 * Makes each wait for a rate limit pass at once, on the returned clock.
 *
 * @param interrupt may return a function that restarts the object in the middle of this wait
 */
export function skipWaits(interrupt: () => (() => unknown) | undefined = () => undefined) {
  const { start } = RateLimitWait.prototype;
  let skippedMs = 0;
  vi.spyOn(RateLimitWait.prototype, "start").mockImplementation(function (
    this: RateLimitWait,
    requestedMs,
  ) {
    const { waitedMs } = this;
    if (start.call(this, requestedMs) === null) return null;
    this.skip();
    skippedMs += this.waitedMs - waitedMs;
    const restart = interrupt();
    return new Promise((resolve) => setTimeout(restart ?? resolve));
  });
  return () => skippedMs;
}

/** Calls `listen` before each alarm of a consumer's object. */
function onAlarm(listen: (state: DurableObjectState) => void): void {
  const { prototype } = consumers({});
  const { alarm } = prototype;
  vi.spyOn(prototype, "alarm").mockImplementation(function (this: object) {
    listen(Reflect.get(this, "ctx"));
    return alarm.call(this);
  });
}

/** The Free plan: the isolate may make 50 requests after each alarm of this object. */
export function limitSubrequests(object: DurableObjectStub) {
  const original = globalThis.fetch;
  let isEnded = false;
  const plan = {
    /** Set it to -Infinity to lift the limit until the next alarm. */
    sent: -Infinity,
    rejected: 0,
    alarms: 0,
    state: undefined as DurableObjectState | undefined,
    spend(requests: number) {
      plan.sent += requests;
      if (plan.sent <= 50 || isEnded) return;
      plan.rejected += 1;
      throw new Error("Too many subrequests by single Worker invocation.");
    },
    end() {
      isEnded = true;
      spy.mockRestore();
    },
  };
  onAlarm((state) => {
    if (state.id.toString() !== objectId) return;
    Object.assign(plan, { sent: 0, alarms: plan.alarms + 1, state });
  });
  const objectId = object.id.toString();
  const spy = vi.spyOn(globalThis, "fetch").mockImplementation(async (...given) => {
    plan.spend(1);
    return await original(...given);
  });
  return plan;
}
