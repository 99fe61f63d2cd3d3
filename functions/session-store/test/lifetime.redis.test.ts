import { describe, inject, it } from "vitest";
import { withStoppedClock, withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import type { IsolateDatabase } from "../../runtime/test/isolate.ts";
import { sessionKeys } from "../redis/keys.ts";
import { createCalls, nextCookie } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** A deployment whose store clock can be set ahead. Redis itself does not expire keys by it, only the scripts do. */
function timed(policy = {}, database: IsolateDatabase = inject("redis")) {
  let aheadMs = 0;
  const fixture = createFixture(database, {
    wrap: (port) => withStoreClock(port, () => aheadMs),
    policy,
  });
  const later = (ms: number) => {
    aheadMs += ms;
    fixture.setAhead(aheadMs);
  };
  return { fixture, later, ...createCalls(fixture) };
}

describe("the idle timeout", () => {
  it("ends an unused session, by the store's clock", async ({ expect }) => {
    const { signIn, isValid, later } = timed();
    const cookie = await signIn();
    later(29 * MINUTE_MS);
    expect(await isValid(cookie)).toBe(true);
    const unused = await signIn();
    later(30 * MINUTE_MS + 1_000);
    expect(await isValid(unused)).toBe(false);
  });

  it("is renewed by a read, but only after a tenth of it has passed", async ({ expect }) => {
    const { signIn, isValid, later, fixture, read } = timed();
    const cookie = await signIn();
    later(2 * MINUTE_MS);
    await isValid(cookie);
    expect(await fixture.settled()).toBe(0);
    later(2 * MINUTE_MS);
    await isValid(cookie);
    expect(await fixture.settled()).toBe(1);
    const found = await read(cookie);
    if (found.kind !== "session") throw new Error("ended");
    const { lastSeenAtMs, createdAtMs, idleExpiresAtMs } = found.session;
    expect(lastSeenAtMs - createdAtMs).toBeGreaterThanOrEqual(4 * MINUTE_MS);
    expect(idleExpiresAtMs - lastSeenAtMs).toBe(30 * MINUTE_MS);
    later(29 * MINUTE_MS);
    expect(await isValid(cookie)).toBe(true);
  });

  it("is renewed when the list is read, even on a Worker whose clock is slow", async ({
    expect,
  }) => {
    const { signIn, isValid, later, fixture, list, read } = timed();
    const [lister, reader] = [await signIn(), await signIn()];
    for (let i = 0; i < 3; i += 1) {
      later(20 * MINUTE_MS);
      await list(lister);
      expect(await fixture.settled()).toBe(1);
      fixture.setAhead((i + 1) * 20 * MINUTE_MS - MINUTE_MS);
      await read(reader);
      expect(await fixture.settled()).toBe(1);
    }
    expect([await isValid(lister), await isValid(reader)]).toEqual([true, true]);
  });

  it("is renewed by every write", async ({ expect }) => {
    const { signIn, isValid, later, set } = timed();
    const cookie = await signIn();
    later(2 * MINUTE_MS);
    await set(cookie, { a: 1 });
    later(29 * MINUTE_MS);
    expect(await isValid(cookie)).toBe(true);
  });

  it("is renewed by a write in the list of sessions too", async ({ expect }) => {
    const { signIn, isValid, later, set, list, fixture } = timed();
    const userId = "seen-user";
    const [cookie, other] = [
      await signIn({ userId, device: "my phone" }),
      await signIn({ userId }),
    ];
    later(16 * MINUTE_MS);
    await set(cookie, { a: 1 });
    await set(other, { a: 1 });
    later(20 * MINUTE_MS);
    expect(await isValid(cookie)).toBe(true);
    await fixture.settled();
    const listed = await list(cookie);
    if (listed.kind !== "sessions") throw new Error("ended");
    const [mine, theirs] = listed.devices;
    expect(mine).toMatchObject({ device: "my phone", isCurrent: true });
    expect((mine?.lastSeenAtMs ?? 0) - (mine?.createdAtMs ?? 0)).toBeGreaterThan(35 * MINUTE_MS);
    expect((theirs?.lastSeenAtMs ?? 0) - (theirs?.createdAtMs ?? 0)).toBeLessThan(17 * MINUTE_MS);
  });

  it("removes a session from the list, and from the number of open sessions", async ({
    expect,
  }) => {
    const { signIn, later, list, listOfUser, fixture } = timed();
    const userId = "expired-user";
    for (let i = 0; i < 100; i += 1) await signIn({ userId });
    later(31 * MINUTE_MS);
    expect(await listOfUser(userId)).toEqual([]);
    const cookie = await signIn({ userId });
    expect(await fixture.settled()).toBe(0);
    expect(await list(cookie)).toMatchObject({ devices: [{ isCurrent: true }] });
  });
});

describe("the absolute timeout", () => {
  it("ends a session however much it is used", async ({ expect }) => {
    const { signIn, isValid, later, fixture, read } = timed();
    const cookie = await signIn();
    for (let passedMs = 0; passedMs < 12 * HOUR_MS - 20 * MINUTE_MS; passedMs += 20 * MINUTE_MS) {
      expect(await isValid(cookie)).toBe(true);
      await fixture.settled();
      later(20 * MINUTE_MS);
    }
    const found = await read(cookie);
    if (found.kind !== "session") throw new Error("ended");
    await fixture.settled();
    later(19 * MINUTE_MS);
    const last = await read(cookie);
    expect(await fixture.settled()).toBe(0);
    expect(last).toMatchObject({
      session: {
        idleExpiresAtMs: found.session.absoluteExpiresAtMs,
        absoluteExpiresAtMs: found.session.createdAtMs + 12 * HOUR_MS,
      },
    });
    later(2 * MINUTE_MS);
    expect(await isValid(cookie)).toBe(false);
  });

  it("is not extended by a rotation", async ({ expect }) => {
    const { signIn, isValid, later, rotate } = timed({ absoluteMs: HOUR_MS, idleMs: 2 * HOUR_MS });
    const cookie = await signIn();
    later(50 * MINUTE_MS);
    const next = nextCookie(await rotate(cookie));
    const login = nextCookie(await rotate(next, "login"));
    later(11 * MINUTE_MS);
    expect(await isValid(login)).toBe(false);
  });
});

describe("the timeouts of a single session", () => {
  const stay = { idleMs: 30 * DAY_MS, absoluteMs: 90 * DAY_MS };

  it("survive rotations and a login", async ({ expect }) => {
    const { signIn, isValid, later, rotate, fixture } = timed();
    const cookie = await signIn(stay);
    later(29 * DAY_MS);
    const next = nextCookie(await rotate(cookie));
    expect(await fixture.settled()).toBe(1);
    later(29 * DAY_MS);
    const login = nextCookie(await rotate(next, "login"));
    expect(await fixture.settled()).toBe(1);
    later(29 * DAY_MS);
    expect(await isValid(login)).toBe(true);
    await fixture.settled();
    later(4 * DAY_MS);
    expect(await isValid(login)).toBe(false);
  });

  it("count from the last use, which is recorded once a day", async ({ expect }) => {
    const { signIn, isValid, later, list, set, fixture } = timed();
    const [read, edited, listed] = [await signIn(stay), await signIn(stay), await signIn(stay)];
    later(23 * HOUR_MS);
    for (const cookie of [read, edited]) await isValid(cookie);
    await list(listed);
    expect(await fixture.settled()).toBe(0);
    later(2 * HOUR_MS);
    await isValid(read);
    await set(edited, { a: 1 });
    await list(listed);
    expect(await fixture.settled()).toBe(2);
    later(30 * DAY_MS - HOUR_MS);
    for (const cookie of [read, edited, listed]) expect(await isValid(cookie)).toBe(true);
  });

  it("can also be short", async ({ expect }) => {
    const { signIn, isValid, later, set } = timed();
    const cookie = await signIn({ idleMs: 2 * MINUTE_MS, absoluteMs: 5 * MINUTE_MS });
    for (let minute = 1; minute < 5; minute += 1) {
      later(MINUTE_MS + 1_000);
      expect(await set(cookie, { minute })).toMatchObject({ kind: "done" });
    }
    later(MINUTE_MS);
    expect(await isValid(cookie)).toBe(false);
    const unused = await signIn({ idleMs: 2 * MINUTE_MS });
    later(2 * MINUTE_MS + 1_000);
    expect(await isValid(unused)).toBe(false);
  });
});

describe("the grace period of a rotated token", () => {
  const redis = useDirectRedis();

  it("ends by the store's clock, and is not extended by use", async ({ expect }) => {
    const { signIn, isValid, later, rotate, set, fixture } = timed({}, withStoppedClock(redis));
    const old = await signIn();
    later(20 * MINUTE_MS);
    const next = nextCookie(await rotate(old));
    later(29_000);
    expect(await isValid(old)).toBe(true);
    expect(await set(old, { a: 1 })).toMatchObject({ kind: "done", cookie: next });
    await fixture.settled();
    later(2_000);
    expect(await isValid(old)).toBe(false);
    expect(await rotate(old)).toEqual({ kind: "no_session" });
    expect(await isValid(next)).toBe(true);
  });
});

describe("the store's own expiry", () => {
  it("retains the user's epoch for as long as any session that it has ended could live", async ({
    expect,
  }) => {
    const { signIn, later, endOthers, endAllOfUser, opened, fixture } = timed();
    const first = await signIn({ userId: "without-epoch" });
    const cookie = await signIn({ userId: "with-epoch" });
    const expectLeft = async (of: string, wantedMs: number) => {
      const { user } = sessionKeys({ instance: fixture.instance, tenant: "test" }, opened(of));
      const leftMs = Number(await fixture.inspect().command(["PTTL", user]));
      expect(Math.abs(leftMs - wantedMs)).toBeLessThan(5_000);
    };
    await expectLeft(first, 12 * HOUR_MS);
    expect(await endAllOfUser("without-epoch")).toBe(1);
    await expectLeft(first, 12 * HOUR_MS);

    later(10 * MINUTE_MS);
    await signIn({ userId: "with-epoch" });
    for (const end of [() => endOthers(cookie), () => endAllOfUser("with-epoch")]) {
      await end();
      await expectLeft(cookie, 12 * HOUR_MS + 10 * MINUTE_MS);
    }
  });

  const keysOf = async (fixture: Fixture, kind: string) =>
    [await fixture.inspect().command(["KEYS", `${fixture.instance}:*:${kind}:*`])].flat();

  it("is extended when a session is used, up to its absolute timeout", async ({ expect }) => {
    const { signIn, isValid, later, fixture } = timed({ idleMs: HOUR_MS, absoluteMs: 2 * HOUR_MS });
    const cookie = await signIn();
    const [key] = await keysOf(fixture, "session");
    const endsInMinutes = async () =>
      Math.round(Number(await fixture.inspect().command(["PTTL", String(key)])) / MINUTE_MS);
    const ends = [await endsInMinutes()];
    for (let uses = 0; uses < 2; uses += 1) {
      later(40 * MINUTE_MS);
      expect(await isValid(cookie)).toBe(true);
      await fixture.settled();
      ends.push(await endsInMinutes());
    }
    expect(ends).toEqual([60, 100, 120]);
  });

  it("deletes ended sessions without any request", async ({ expect }) => {
    const fixture = createFixture(inject("redis"), {
      policy: { idleMs: 1_200, absoluteMs: 2_400 },
    });
    await createCalls(fixture).signIn();
    for (const kind of ["session", "user"]) {
      await expect
        .poll(() => keysOf(fixture, kind), { timeout: 10_000, interval: 500 })
        .toEqual([]);
    }
  });
});
