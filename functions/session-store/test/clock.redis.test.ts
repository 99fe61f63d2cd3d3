import { describe, inject, it } from "vitest";
import { clockedRedis } from "../../../local/testing/stores/store-clock.ts";
import { readSession } from "../read.ts";
import { sessionKeys } from "../redis/keys.ts";
import { createCalls } from "./calls.ts";
import { createFixture } from "./fixture.ts";

const MINUTE_MS = 60_000;

/** A Worker and a store whose clocks move only when the test says so. */
function timed() {
  let nowMs = Date.now();
  const network = { delayMs: 0, estimateMs: 0 };
  const fixture = createFixture(inject("redis"), {
    clock: () => nowMs,
    wrap(port) {
      const clocked = clockedRedis(port, () => nowMs);
      return {
        command: clocked.command,
        async script(script, keys, args, options) {
          network.estimateMs = Number(args[1]);
          const reply = await clocked.script(script, keys, args, options);
          nowMs += network.delayMs;
          return reply;
        },
      };
    },
  });
  const calls = createCalls(fixture);
  return {
    ...calls,
    fixture,
    network,
    later: (ms: number) => {
      nowMs += ms;
    },
    /** Reads the session, and returns whether the Worker sent an estimate of the time. */
    estimates: async (cookie: string) => (await calls.isValid(cookie)) && network.estimateMs > 0,
  };
}

describe("a read estimates the store's time", () => {
  it("for ten seconds after a reply has confirmed the Worker's clock", async ({ expect }) => {
    const { signIn, estimates, later } = timed();
    const cookie = await signIn();
    const seen = [];
    for (const ms of [0, 5_000, 4_999, 1, 0]) {
      later(ms);
      seen.push(await estimates(cookie));
    }
    expect(seen).toEqual([false, true, true, false, true]);
  });

  it("only if its access has a cacheKey", async ({ expect }) => {
    const { signIn, opened, fixture, network } = timed();
    const cookie = opened(await signIn());
    const { cacheKey: _, ...access } = fixture.request();
    for (const _read of [1, 2]) {
      const { kind } = await readSession(access, cookie);
      expect([kind, network.estimateMs]).toEqual(["session", 0]);
    }
  });

  it.for([
    { aheadMs: -1_000, delayMs: 0, isUsed: true },
    { aheadMs: -1_001, delayMs: 0, isUsed: false },
    { aheadMs: 1_001, delayMs: 0, isUsed: false },
    { aheadMs: 0, delayMs: 1_001, isUsed: false },
    { aheadMs: -1_001, delayMs: 500, isUsed: false },
  ])(
    "$isUsed: with a clock $aheadMs ms ahead, and a reply after $delayMs ms",
    async (one, { expect }) => {
      const { signIn, estimates, fixture, network } = timed();
      const cookie = await signIn();
      fixture.setAhead(one.aheadMs);
      network.delayMs = one.delayMs;
      expect([await estimates(cookie), await estimates(cookie)]).toEqual([false, one.isUsed]);
    },
  );
});

describe("the estimate", () => {
  it.for([
    { behindMs: 20 * MINUTE_MS, idleMs: 22 * MINUTE_MS },
    { behindMs: 900, idleMs: 3 * MINUTE_MS + 1 },
  ])(
    "puts off no renewal with a clock $behindMs ms behind",
    async ({ behindMs, idleMs }, { expect }) => {
      const { signIn, isValid, later, fixture } = timed();
      const cookies = [await signIn(), await signIn()];
      fixture.setAhead(-behindMs);
      later(idleMs);
      for (const cookie of cookies) await isValid(cookie);
      expect(await fixture.settled()).toBe(2);
    },
  );

  it("ends no session early when the Worker's clock jumps ahead", async ({ expect }) => {
    const { signIn, isValid, later, estimates, fixture } = timed();
    const [other, cookie] = [await signIn(), await signIn()];
    later(30 * MINUTE_MS - 2_000);
    await isValid(other);
    fixture.setAhead(5_000);
    expect([await estimates(cookie), await estimates(other)]).toEqual([true, false]);
  });

  it("extends no grace period when the Worker's clock falls behind", async ({ expect }) => {
    const { signIn, isValid, later, rotate, fixture } = timed();
    const old = await signIn();
    await rotate(old);
    later(29_000);
    expect(await isValid(old)).toBe(true);
    later(2_000);
    fixture.setAhead(-2_000);
    expect(await isValid(old)).toBe(false);
  });

  it("does not outlive the session's key, which Redis expires", async ({ expect }) => {
    const { signIn, isValid, opened, fixture } = timed();
    const cookie = await signIn();
    expect(await isValid(cookie)).toBe(true);
    const { session } = sessionKeys(fixture.space, opened(cookie));
    const redis = fixture.inspect();
    const untilMs = Number(await redis.command(["HGET", session, "m:until"]));
    expect(await redis.command(["PEXPIRETIME", session])).toBe(untilMs);
    await redis.command(["PEXPIREAT", session, 1]);
    expect(await isValid(cookie)).toBe(false);
  });
});
