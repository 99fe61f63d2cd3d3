import { setTimeout as sleep } from "node:timers/promises";
import { describe, inject, it } from "vitest";
import { createCalls, nextCookie } from "./calls.ts";
import { createFixture } from "./fixture.ts";

const fixture = createFixture(inject("redis"));
const { signIn, read, set, update, rotate, list, end, endOthers, isValid, opened } =
  createCalls(fixture);

const AN_HOUR_MS = 3_600_000;

describe("a session", () => {
  it("returns the data that it was created with", async ({ expect }) => {
    const nowMs = Date.now();
    const cookie = await signIn({ userId: "ann", data: [["theme", '"dark"']] });
    const found = await read(cookie);
    expect(found).toEqual({
      kind: "session",
      cookie: null,
      session: {
        publicId: opened(cookie).publicId,
        userId: "ann",
        data: [["theme", '"dark"']],
        cart: [],
        version: "1",
        createdAtMs: expect.any(Number),
        lastSeenAtMs: expect.any(Number),
        idleExpiresAtMs: expect.any(Number),
        absoluteExpiresAtMs: expect.any(Number),
      },
    });
    if (found.kind !== "session") return;
    const { createdAtMs, lastSeenAtMs, idleExpiresAtMs, absoluteExpiresAtMs } = found.session;
    expect(Math.abs(createdAtMs - nowMs)).toBeLessThan(5_000);
    expect(lastSeenAtMs).toBe(createdAtMs);
    expect(idleExpiresAtMs - createdAtMs).toBe(AN_HOUR_MS / 2);
    expect(absoluteExpiresAtMs - createdAtMs).toBe(12 * AN_HOUR_MS);
  });

  it("changes only the fields that a write names", async ({ expect }) => {
    const cookie = await signIn();
    expect(await set(cookie, { a: 1, b: 2 })).toMatchObject({ kind: "done", version: "2" });
    expect(await set(cookie, { b: 3 })).toMatchObject({ version: "3" });
    await update(cookie, { changes: [{ kind: "unset", name: "d:a" }] });
    expect(await read(cookie)).toMatchObject({ session: { data: [["b", "3"]], version: "4" } });
  });

  it("keeps its version if a write changes nothing", async ({ expect }) => {
    const cookie = await signIn();
    await set(cookie, { a: 1 });
    expect(await set(cookie, { a: 1 })).toMatchObject({ kind: "done", version: "2" });
    const unset = { changes: [{ kind: "unset", name: "d:x" }] } as const;
    expect(await update(cookie, unset)).toMatchObject({ kind: "done", version: "2" });
  });

  it("is changed only if it has the version that the caller expects", async ({ expect }) => {
    const cookie = await signIn();
    const options = (version: string) =>
      ({ changes: [{ kind: "set", name: "d:a", value: "1" }], version }) as const;
    expect(await update(cookie, options("7"))).toMatchObject({ kind: "version", version: "1" });
    expect(await update(cookie, options("1"))).toMatchObject({ kind: "done", version: "2" });
    expect(await update(cookie, options("1"))).toMatchObject({ kind: "version", version: "2" });
  });

  it("has a cart with a quantity for each item", async ({ expect }) => {
    const cookie = await signIn();
    const add = (value: number) =>
      update(cookie, { changes: [{ kind: "add", name: "c:pen", value }], needsCart: true });
    expect(await add(2)).toMatchObject({ cart: [["pen", 2]] });
    await update(cookie, { changes: [{ kind: "set", name: "c:cup", value: "9" }] });
    expect(await add(3)).toMatchObject({
      cart: [
        ["pen", 5],
        ["cup", 9],
      ],
    });
    expect(await add(995)).toMatchObject({ kind: "quantity_range" });
    expect(await add(994)).toMatchObject({ kind: "done" });
    await update(cookie, { changes: [{ kind: "unset", name: "c:cup" }] });
    expect(await read(cookie)).toMatchObject({ session: { cart: [["pen", 999]] } });
  });
});

describe("a session that has ended", () => {
  it("cannot be read, changed, rotated, listed or ended", async ({ expect }) => {
    const cookie = await signIn();
    expect(await end(cookie)).toEqual({ kind: "ended" });
    const none = { kind: "no_session" };
    expect(await read(cookie)).toEqual(none);
    expect(await set(cookie, { a: 1 })).toEqual(none);
    expect(await rotate(cookie)).toEqual(none);
    expect(await rotate(cookie, "login")).toEqual(none);
    expect(await list(cookie)).toEqual(none);
    expect(await endOthers(cookie)).toEqual(none);
    expect(await end(cookie)).toEqual(none);
  });
});

describe("a rotation", () => {
  it("keeps the old token valid for the grace period, and gives it one successor", async ({
    expect,
  }) => {
    const old = await signIn({ data: [["a", "1"]] });
    const next = nextCookie(await rotate(old));
    expect(next).not.toBe(old);
    expect(nextCookie(await rotate(old))).toBe(next);
    expect(await read(old)).toMatchObject({ session: { data: [["a", "1"]] }, cookie: next });
    expect(await set(old, { b: 2 })).toMatchObject({ kind: "done", cookie: next });
    expect(await read(next)).toMatchObject({
      cookie: null,
      session: {
        data: [
          ["a", "1"],
          ["b", "2"],
        ],
      },
    });
    expect(await list(old)).toMatchObject({ cookie: next });
  });

  it("at a login ends all earlier tokens at once", async ({ expect }) => {
    const first = await signIn();
    const second = nextCookie(await rotate(first));
    const third = nextCookie(await rotate(second, "login"));
    expect([await isValid(first), await isValid(second), await isValid(third)]).toEqual([
      false,
      false,
      true,
    ]);
  });

  it("at a login accepts a token in its grace period, and ends its successor", async ({
    expect,
  }) => {
    const first = await signIn();
    const second = nextCookie(await rotate(first));
    const third = nextCookie(await rotate(first, "login"));
    expect([await isValid(first), await isValid(second), await isValid(third)]).toEqual([
      false,
      false,
      true,
    ]);
  });
});

describe("the sessions of a user", () => {
  it("are listed for each of them, oldest first", async ({ expect }) => {
    const userId = "list-user";
    const phone = await signIn({ userId, device: "phone 1" });
    // Two sessions created in the same millisecond have no defined order.
    await sleep(2);
    const laptop = await signIn({ userId });
    await signIn({ userId: "somebody-else" });
    expect(await list(laptop)).toEqual({
      kind: "sessions",
      cookie: null,
      devices: [
        {
          publicId: opened(phone).publicId,
          device: "phone 1",
          createdAtMs: expect.any(Number),
          lastSeenAtMs: expect.any(Number),
          isCurrent: false,
        },
        {
          publicId: opened(laptop).publicId,
          device: null,
          createdAtMs: expect.any(Number),
          lastSeenAtMs: expect.any(Number),
          isCurrent: true,
        },
      ],
    });
  });

  it("can end one another, but not those of another user", async ({ expect }) => {
    const userId = "end-user";
    const [a, b] = [await signIn({ userId }), await signIn({ userId })];
    const foreign = await signIn({ userId: "foreign" });
    expect(await end(a, opened(b).publicId)).toEqual({ kind: "ended" });
    expect(await end(a, opened(b).publicId)).toEqual({ kind: "ended" });
    expect(await end(a, opened(foreign).publicId)).toEqual({ kind: "ended" });
    expect([await isValid(a), await isValid(b), await isValid(foreign)]).toEqual([
      true,
      false,
      true,
    ]);
    expect(await list(a)).toMatchObject({ devices: [{ isCurrent: true }] });
  });

  it("can all be ended but the caller's", async ({ expect }) => {
    const userId = "all-user";
    const mine = await signIn({ userId });
    const others = [await signIn({ userId }), await signIn({ userId })];
    expect(await endOthers(mine)).toEqual({ kind: "ended", ended: 2, cookie: null });
    for (const other of others) expect(await isValid(other)).toBe(false);
    expect(await isValid(mine)).toBe(true);
    expect(await isValid(await signIn({ userId }))).toBe(true);
    expect(await endOthers(mine)).toMatchObject({ ended: 1 });
  });
});
