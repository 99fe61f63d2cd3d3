import { describe, inject, it } from "vitest";
import { createTap } from "../../../../local/testing/faults/redis-interceptor.ts";
import { stoppedTime } from "../../../../local/testing/faults/stopped-time.ts";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import { SESSIONS_MAX } from "../../lifetime-policy.ts";
import { sessionKeys } from "../../redis/keys.ts";
import { createCalls } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";

const MINUTE_MS = 60_000;

const tap = createTap(() => createFixture(inject("redis")).inspect());
const fixture = createFixture(inject("redis"), { wrap: tap.wrap });
const { signIn, read, set, rotate, isValid, opened, listOfUser, endOfUser, endAllOfUser } =
  createCalls(fixture);

const NO_SESSION = { kind: "no_session" };

async function isStored({ instance, request }: Fixture, cookie: string): Promise<boolean> {
  const { session } = sessionKeys({ instance, tenant: "test" }, opened(cookie));
  return (await request().redis.command(["EXISTS", session])) === 1;
}

describe("a sign-in of a user who has as many sessions as allowed", () => {
  it("ends only the least recently used session", async ({ expect }) => {
    let aheadMs = 0;
    const wrap = (port: RedisPort) => withStoreClock(port, () => aheadMs);
    const world = fixture.newIsolate({ wrap });
    const calls = createCalls(world);
    const userId = "full-user";
    const [used, unused] = [await calls.signIn({ userId }), await calls.signIn({ userId })];
    aheadMs = 16 * MINUTE_MS;
    world.setAhead(aheadMs);
    await calls.set(used, { a: 1 });
    for (let open = 2; open < SESSIONS_MAX; open += 1) await calls.signIn({ userId });
    expect(await calls.listOfUser(userId)).toHaveLength(SESSIONS_MAX);
    expect(await world.settled()).toBe(0);

    const newest = await calls.signIn({ userId });
    expect(await isStored(world, unused)).toBe(true);
    for (const attempt of [calls.read, calls.rotate, calls.list, calls.end, calls.endOthers]) {
      expect(await attempt(unused)).toEqual(NO_SESSION);
    }
    expect(await calls.set(unused, { a: 1 })).toEqual(NO_SESSION);
    expect([await calls.isValid(used), await calls.isValid(newest)]).toEqual([true, true]);
    expect(await calls.listOfUser(userId)).toHaveLength(SESSIONS_MAX);
    await world.settled();
    expect(await isStored(world, unused)).toBe(false);
  });

  it("ends one session for each new one, even if many are created at once", async ({ expect }) => {
    const userId = "busy-user";
    const all = await Promise.all(Array.from({ length: 130 }, () => signIn({ userId })));
    const alive = await Promise.all(all.map(isValid));
    expect(alive.filter((isAlive) => isAlive)).toHaveLength(SESSIONS_MAX);
  });
});

describe("ending all sessions of a user", () => {
  it("applies to requests in flight, and removes the sessions from Redis", async ({ expect }) => {
    const userId = "banned-user";
    const [a, b, other] = [await signIn({ userId }), await signIn({ userId }), await signIn()];
    tap.beforeNext(() => endAllOfUser(userId));
    expect(await rotate(a)).toEqual(NO_SESSION);
    expect(await set(b, { a: 1 })).toEqual(NO_SESSION);
    expect(await read(b)).toEqual(NO_SESSION);
    await fixture.settled();
    expect([await isStored(fixture, a), await isStored(fixture, b)]).toEqual([false, false]);
    expect(await isValid(other)).toBe(true);
  });

  it("does not end newer sessions if a duplicate arrives late", async ({ expect }) => {
    const userId = "back-user";
    await signIn({ userId });
    expect(await endAllOfUser(userId)).toBe(1);
    const since = await signIn({ userId });
    expect(await tap.again(1)).toEqual(["ended", "1", []]);
    expect(await isValid(since)).toBe(true);
    expect(await endAllOfUser("nobody")).toBe(0);
  });

  it("does nothing after its expiry by the store's clock, and neither does ending one session", async ({
    expect,
  }) => {
    const userId = "late-end-user";
    const cookie = await signIn({ userId });
    const { publicId } = opened(cookie);
    const late = createCalls(fixture.newIsolate(stoppedTime(Date.now() - MINUTE_MS)));
    for (const work of [() => late.endAllOfUser(userId), () => late.endOfUser(userId, publicId)]) {
      await tap.holding(work);
      expect(await tap.again()).toEqual(["expired", expect.any(Number)]);
    }
    expect(await isValid(cookie)).toBe(true);
    await endOfUser(userId, publicId);
    expect(await isValid(cookie)).toBe(false);
    expect(await listOfUser(userId)).toEqual([]);
  });
});
