import { describe, inject, it } from "vitest";
import { createTap } from "../../../local/testing/faults/redis-interceptor.ts";
import { stoppedTime } from "../../../local/testing/faults/stopped-time.ts";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { createSession } from "../create.ts";
import { SESSION_BYTES_MAX, SESSIONS_MAX } from "../lifetime-policy.ts";
import { createCalls, nextCookie } from "./calls.ts";
import { createFixture } from "./fixture.ts";

const clock = { aheadMs: 0 };
const tap = createTap(() => createFixture(inject("redis")).inspect());
const fixture = createFixture(inject("redis"), {
  wrap: (port) => tap.wrap(withStoreClock(port, () => clock.aheadMs)),
});
const calls = createCalls(fixture);
const { signIn, create, read, set, update, rotate, end, endOthers, list, isValid, opened } = calls;

const newUser = () => `ann-${crypto.randomUUID()}`;
const guest = (options = {}) => signIn({ isGuest: true, ...options });
const add = (cookie: string, name: `c:${string}`, value = 1) =>
  update(cookie, { changes: [{ kind: "add", name, value }] });

describe("a sign-in of a guest", () => {
  it("carries over the cart and the fields, under a new id and a new token", async ({ expect }) => {
    const userId = newUser();
    const old = await guest({ data: [["theme", '"dark"']] });
    await add(old, "c:pen", 2);
    const created = await create({ userId, adopts: old, data: [["step", "1"]] });
    expect(created).toMatchObject({ kind: "created", isAdopted: true, isReplay: false });
    const next = nextCookie(created);
    const found = await read(next);
    expect(found).toMatchObject({
      session: {
        userId,
        data: [
          ["step", "1"],
          ["theme", '"dark"'],
        ],
        cart: [["pen", 2]],
        version: "1",
      },
    });
    expect(found).not.toHaveProperty("session.isGuest");
    const [before, after] = [opened(old), opened(next)];
    expect(after.publicId).not.toBe(before.publicId);
    expect(after.token).not.toBe(before.token);
    expect(await isValid(old)).toBe(false);
    expect(await rotate(old)).toEqual({ kind: "no_session" });
  });

  it("lets the sign-in's fields override the guest's", async ({ expect }) => {
    const old = await guest({ data: [["theme", '"dark"']] });
    const next = await signIn({ adopts: old, data: [["theme", '"light"']] });
    expect(await read(next)).toMatchObject({ session: { data: [["theme", '"light"']] } });
  });

  it("either carries over a concurrent edit or rejects it", async ({ expect }) => {
    const old = await guest();
    tap.beforeNext(() => add(old, "c:pen"));
    const next = await signIn({ adopts: old });
    expect(await read(next)).toMatchObject({ session: { cart: [["pen", 1]] } });
    expect(await add(old, "c:cup")).toEqual({ kind: "no_session" });
    const other = await guest();
    tap.beforeNext(async () => read(await signIn({ adopts: other })));
    expect(await add(other, "c:cup")).toEqual({ kind: "no_session" });
  });

  it("also finds the guest by a cookie that has just been rotated", async ({ expect }) => {
    const old = await guest();
    const rotated = nextCookie(await rotate(old));
    expect(await create({ adopts: old })).toMatchObject({ isAdopted: true });
    await fixture.settled();
    expect(await isValid(rotated)).toBe(false);
  });

  it("starts empty if the guest's session has ended", async ({ expect }) => {
    const ended = await guest({ data: [["a", "1"]] });
    await end(ended);
    const loggedIn = await guest({ data: [["a", "1"]] });
    await rotate(loggedIn, "login");
    const expired = await guest({ data: [["a", "1"]] });
    for (const old of [ended, loggedIn, expired]) {
      if (old === expired) clock.aheadMs = 31 * 60_000;
      fixture.setAhead(clock.aheadMs);
      const created = await create({ adopts: old });
      expect(created).toMatchObject({ kind: "created", isAdopted: false });
      expect(await read(nextCookie(created))).toMatchObject({ session: { data: [] } });
    }
    clock.aheadMs = 0;
    fixture.setAhead(0);
  });

  it("is rejected as a whole if the merged session is too large", async ({ expect }) => {
    const half = JSON.stringify("x".repeat(SESSION_BYTES_MAX / 2 - 3));
    const old = await guest({ data: [["a", half]] });
    const userId = newUser();
    const large = await create({ userId, adopts: old, data: [["b", `${half} `]] });
    expect(large).toEqual({ kind: "too_large", isReplay: false });
    expect([await isValid(old), await calls.listOfUser(userId)]).toEqual([true, []]);
    const next = await signIn({ userId, adopts: old, data: [["b", half]] });
    expect(await set(next, { c: 1 })).toMatchObject({ kind: "too_large" });
  });
});

describe("a sign-in while another user is signed in", () => {
  it("gets nothing of the other user's, and changes nothing", async ({ expect }) => {
    const bob = await signIn({ userId: newUser(), data: [["address", '"Bern"']] });
    const userId = newUser();
    expect(await create({ userId, adopts: bob })).toEqual({ kind: "other_user", isReplay: false });
    expect([await isValid(bob), await calls.listOfUser(userId)]).toEqual([true, []]);
  });

  it("gets nothing of a session of another tenant either", async ({ expect }) => {
    const old = await guest({ data: [["a", "1"]] });
    const params = { tenant: "other", userId: "ann", data: [], device: null, idempotencyKey: null };
    const created = await createSession(fixture.request(), { ...params, adopts: opened(old) });
    expect(created).toMatchObject({ kind: "created", isAdopted: false });
    expect(await isValid(old)).toBe(true);
  });
});

describe("a second sign-in of the same user", () => {
  it("replaces the session, and ends no other one for it", async ({ expect }) => {
    const userId = newUser();
    const first = await signIn({ userId });
    for (let open = 1; open < SESSIONS_MAX; open += 1) await signIn({ userId });
    await set(first, { a: 1 });
    const second = await signIn({ userId, adopts: first });
    expect(await read(second)).toMatchObject({ session: { data: [["a", "1"]] } });
    expect(await list(second)).toMatchObject({ devices: { length: SESSIONS_MAX } });
  });

  it("ends with all others, as every session does", async ({ expect }) => {
    const userId = newUser();
    const mine = await signIn({ userId });
    const next = await signIn({ userId, adopts: await signIn({ userId }) });
    await fixture.settled();
    expect(await endOthers(mine)).toMatchObject({ ended: 1 });
    expect(await isValid(next)).toBe(false);
  });
});

describe("a retried sign-in of a guest", () => {
  it("gets the same session, even with another idempotency key or none", async ({ expect }) => {
    const userId = newUser();
    const old = await guest({ data: [["a", "1"]] });
    const clicks = [{}, { idempotencyKey: "k1" }, { data: [["at", "2"]] as const }, {}];
    const answers = await Promise.all(
      clicks.map((click) => create({ userId, adopts: old, ...click })),
    );
    expect(new Set(answers.map(nextCookie)).size).toBe(1);
    expect(answers.filter((answer) => "isReplay" in answer && answer.isReplay)).toHaveLength(3);
    expect(await calls.listOfUser(userId)).toHaveLength(1);
    await fixture.settled();
    // Another user who signs in with the old cookie adopts nothing.
    expect(await create({ adopts: old })).toMatchObject({ isAdopted: false, isReplay: false });
  });

  it.for([
    [null, 10],
    ["kv-minute-1", 10],
    ["sign-in-1", 24 * 60],
  ] as const)(
    "with the key %s is recognized for %i minutes",
    async ([idempotencyKey, minutes], { expect }) => {
      const old = await guest();
      await create({ adopts: old, idempotencyKey });
      const redis = fixture.inspect();
      const [key] = (await redis.command([
        "KEYS",
        `*adoptions*${opened(old).publicId}*`,
      ])) as string[];
      expect(Math.round(Number(await redis.command(["PTTL", `${key}`])) / 60_000)).toBe(minutes);
    },
  );

  it("finds the cart although the first response was lost", async ({ expect }) => {
    const userId = newUser();
    const old = await guest({ data: [["a", "1"]] });
    const lossy = createCalls(
      fixture.newIsolate({
        ...stoppedTime(),
        wrap: (port) => ({
          command: port.command,
          async script(...call) {
            await port.script(...call);
            throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
          },
        }),
      }),
    );
    const lost = lossy.create({ userId, adopts: old });
    await expect(lost).rejects.toMatchObject({ outcome: "unknown" });
    const next = await signIn({ userId, adopts: old });
    expect(await read(next)).toMatchObject({ session: { data: [["a", "1"]] } });
  });

  it("does not revive the session that it had created", async ({ expect }) => {
    const userId = newUser();
    const old = await guest({ data: [["a", "1"]] });
    const first = await signIn({ userId, adopts: old });
    await end(first);
    await tap.again(1);
    expect([await isValid(old), await isValid(first)]).toEqual([false, false]);
    const second = await create({ userId, adopts: old });
    expect(second).toMatchObject({ kind: "created", isAdopted: false });
    expect(nextCookie(second)).not.toBe(first);
  });
});
