import { describe, inject, it } from "vitest";
import { createTap } from "../../../local/testing/faults/redis-interceptor.ts";
import { stoppedTime } from "../../../local/testing/faults/stopped-time.ts";
import { withStoppedClock } from "../../../local/testing/stores/store-clock.ts";
import { sessionKeys } from "../redis/keys.ts";
import { createCalls, nextCookie } from "./calls.ts";
import { createFixture, NEW_SECRET, OLD_SECRET } from "./fixture.ts";

const tap = createTap(() => createFixture(inject("redis")).inspect());
const fixture = createFixture(inject("redis"), { wrap: tap.wrap });
const { signIn, read, set, update, rotate, end, endOthers, isValid, opened } = createCalls(fixture);

const NO_SESSION = { kind: "no_session" };
const cartOf = async (cookie: string) => {
  const found = await read(cookie);
  return found.kind === "session" ? found.session.cart : found.kind;
};
const dataOf = async (cookie: string) => {
  const found = await read(cookie);
  return found.kind === "session" ? Object.fromEntries(found.session.data) : found.kind;
};

/** Does `work` `count` times, at most `width` at once. */
async function inParallel<Result>(
  count: number,
  width: number,
  work: (index: number) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  let next = 0;
  const lane = async () => {
    for (let index = next++; index < count; index = next++) results[index] = await work(index);
  };
  await Promise.all(Array.from({ length: width }, lane));
  return results;
}

/** `EDITS=10000 npx vitest run functions/session-store/test/races` for the long run. */
const EDITS = Number(process.env["EDITS"] ?? 500);
const EDITED = 10;

describe("edits of different fields", () => {
  it(`are all kept: ${EDITS} of them, a hundred at a time`, async ({ expect }) => {
    const cookies = await inParallel(EDITED, EDITED, () => signIn());
    const cookieOf = (index: number) => cookies[index % cookies.length] ?? "";
    const kinds = await inParallel(EDITS, 100, async (index) => {
      const { kind } = await set(cookieOf(index), { [`f${index}`]: index });
      return kind;
    });
    expect(new Set(kinds)).toEqual(new Set(["done"]));
    for (const [index, cookie] of cookies.entries()) {
      const expected = Array.from({ length: EDITS / EDITED }, (_, i) => EDITED * i + index);
      expect(await dataOf(cookie)).toEqual(
        Object.fromEntries(expected.map((n) => [`f${n}`, String(n)])),
      );
      expect(await read(cookie)).toMatchObject({
        session: { version: String(1 + EDITS / EDITED) },
      });
    }
  });

  it("are all kept while the token is rotated", async ({ expect }) => {
    const first = await signIn();
    let present = first;
    await inParallel(300, 30, async (index) => {
      if (index % 60 === 59) present = nextCookie(await rotate(present));
      else expect((await set(present, { [`f${index}`]: index })).kind).toBe("done");
    });
    const kept = Object.keys((await dataOf(present)) as object);
    expect(kept.length).toBe(300 - 5);
  });
});

describe("a sign-out during 100 concurrent edits", () => {
  it("ends the session for good", async ({ expect }) => {
    for (let round = 0; round < 10; round += 1) {
      const cookie = await signIn();
      const edits = Array.from({ length: 100 }, (_, i) => set(cookie, { [`f${i}`]: i }));
      const ended = end(cookie);
      const late = Array.from({ length: 10 }, (_, i) => set(cookie, { [`g${i}`]: i }));
      await Promise.all([...edits, ended, ...late]);
      expect(await read(cookie)).toEqual(NO_SESSION);
      expect(await set(cookie, { a: 1 })).toEqual(NO_SESSION);
      expect(await rotate(cookie)).toEqual(NO_SESSION);
    }
  });
});

describe("a late duplicate", () => {
  it("of a write does not undo a newer write, nor count again", async ({ expect }) => {
    const cookie = await signIn();
    await set(cookie, { a: 1 });
    await set(cookie, { a: 2 });
    expect(await tap.again(1)).toEqual(["result", "done 2", 0, "", ""]);
    expect(await dataOf(cookie)).toEqual({ a: "2" });
    const add = { changes: [{ kind: "add", name: "c:pen", value: 1 }] } as const;
    await update(cookie, add);
    await tap.again();
    expect(await cartOf(cookie)).toEqual([["pen", 1]]);
  });

  it("of a rejected write is rejected again, even if the reason is gone", async ({ expect }) => {
    const cookie = await signIn();
    const options = { changes: [{ kind: "set", name: "d:a", value: "1" }], version: "2" } as const;
    expect(await update(cookie, options)).toMatchObject({ kind: "version" });
    await set(cookie, { b: 1 });
    expect(await tap.again(1)).toEqual(["result", "version 1 2", 0, "", ""]);
    expect(await dataOf(cookie)).toEqual({ b: "1" });
  });

  it("of any call does not bring back a session that has ended", async ({ expect }) => {
    const created = tap.sent;
    const cookie = await signIn();
    await set(cookie, { a: 1 });
    await rotate(cookie);
    await end(cookie);
    const sent = tap.sent - created;
    expect(sent).toBe(4);
    for (let back = sent - 1; back >= 0; back -= 1) await tap.again(back);
    expect(await read(cookie)).toEqual(NO_SESSION);
    const direct = createFixture(inject("redis")).inspect();
    const key = sessionKeys({ instance: fixture.instance, tenant: "test" }, opened(cookie)).session;
    expect(await direct.command(["EXISTS", key])).toBe(0);
  });

  it("does nothing after its expiry by the store's clock", async ({ expect }) => {
    const userId = "late-user";
    const [cookie, other] = [await signIn({ userId }), await signIn({ userId })];
    const late = createCalls(fixture.newIsolate(stoppedTime(Date.now() - 120_000)));
    const held = async (work: () => Promise<unknown>) => {
      await tap.holding(work);
      expect(await tap.again()).toEqual(["expired", expect.any(Number)]);
    };
    await held(() => late.create({ userId }));
    await held(() => late.set(cookie, { a: 1 }));
    await held(() => late.rotate(cookie, "periodic"));
    await held(() => late.rotate(cookie, "login"));
    await held(() => late.endOthers(cookie));
    await held(() => late.end(cookie));
    expect(await dataOf(cookie)).toEqual({});
    expect(await isValid(other)).toBe(true);
  });

  it("of ending all others does not end newer sessions", async ({ expect }) => {
    const userId = "since-user";
    const mine = await signIn({ userId });
    await signIn({ userId });
    expect(await endOthers(mine)).toMatchObject({ ended: 1 });
    const since = await signIn({ userId });
    expect(await tap.again(1)).toEqual(["ended", "", "1", "0"]);
    expect(await isValid(since)).toBe(true);
  });
});

describe("a write from a Worker whose clock is slow", () => {
  it("is sent once more, with the store's time", async ({ expect }) => {
    const cookie = await signIn();
    fixture.setAhead(-60_000);
    const before = tap.sent;
    expect(await set(cookie, { a: 1 })).toMatchObject({ kind: "done" });
    expect(tap.sent - before).toBe(2);
    fixture.setAhead(0);
  });
});

describe("rotations of one token", () => {
  it("give one successor, however many Workers rotate at once", async ({ expect }) => {
    const other = createCalls(fixture.newIsolate({ secrets: [NEW_SECRET, OLD_SECRET] }));
    const both = createCalls(fixture.newIsolate({ secrets: [OLD_SECRET, NEW_SECRET] }));
    for (let round = 0; round < 20; round += 1) {
      const cookie = await signIn();
      const rotations = Array.from({ length: 20 }, (_, i) =>
        (i % 2 === 0 ? other : both).rotate(cookie),
      );
      const cookies = (await Promise.all(rotations)).map(nextCookie);
      expect(new Set(cookies).size).toBe(1);
    }
  });

  it("give one successor across a change of the signing secret", async ({ expect }) => {
    const changed = createCalls(fixture.newIsolate({ secrets: [NEW_SECRET, OLD_SECRET] }));
    const old = await signIn();
    const next = nextCookie(await rotate(old));
    expect(nextCookie(await changed.rotate(old))).toBe(next);
    expect(nextCookie(await changed.read(old))).toBe(next);
    const after = nextCookie(await changed.rotate(next));
    expect(after).toMatch(/^1\+new\+/);
    expect(nextCookie(await changed.rotate(next))).toBe(after);
    expect(await changed.isValid(after)).toBe(true);
  });

  it("report a secret that this Worker does not have", async ({ expect }) => {
    const changed = createCalls(fixture.newIsolate({ secrets: [NEW_SECRET, OLD_SECRET] }));
    const cookie = await signIn();
    await changed.rotate(cookie);
    expect(await rotate(cookie)).toEqual({ kind: "unknown_secret" });
    expect(await read(cookie)).toMatchObject({ kind: "session", cookie: null });
  });

  it("keep at most eight old tokens valid", async ({ expect }) => {
    const cookies = [await signIn()];
    for (let i = 0; i < 9; i += 1) cookies.push(nextCookie(await rotate(cookies.at(-1) ?? "")));
    const alive = await Promise.all(cookies.map(isValid));
    expect(alive).toEqual([false, ...Array.from({ length: 9 }, () => true)]);
  });

  it("end the oldest token first, also within one millisecond", async ({ expect }) => {
    const redis = createFixture(inject("redis")).inspect();
    const stopped = withStoppedClock(redis);
    const quick = createCalls(fixture.newIsolate({ wrap: () => stopped }));
    for (let round = 0; round < 5; round += 1) {
      const cookies = [await quick.signIn()];
      const next = async () => nextCookie(await quick.rotate(cookies.at(-1) ?? ""));
      for (let i = 0; i < 12; i += 1) cookies.push(await next());
      const alive = await Promise.all(cookies.map(quick.isValid));
      expect(alive).toEqual(cookies.map((_, index) => index >= 4));
    }
  });
});

describe("a sign-out with a token that has been rotated", () => {
  it("ends all tokens that came after it", async ({ expect }) => {
    const first = await signIn();
    const second = nextCookie(await rotate(first));
    const third = nextCookie(await rotate(second));
    expect(await end(first)).toEqual({ kind: "ended" });
    for (const cookie of [first, second, third]) expect(await read(cookie)).toEqual(NO_SESSION);
  });

  it("of all others leaves one valid cookie: the new one that it returns", async ({ expect }) => {
    const userId = "old-all";
    const other = await signIn({ userId });
    const first = await signIn({ userId });
    const second = nextCookie(await rotate(first));
    const fresh = nextCookie(await endOthers(first));
    for (const cookie of [other, first, second]) expect(await isValid(cookie)).toBe(false);
    expect(await isValid(fresh)).toBe(true);
  });

  it("is rejected after the successor has ended all others", async ({ expect }) => {
    const first = await signIn();
    const second = nextCookie(await rotate(first));
    const third = nextCookie(await rotate(second));
    expect(await endOthers(third)).toEqual({ kind: "ended", ended: 0, cookie: null });
    for (const cookie of [first, second]) expect(await read(cookie)).toEqual(NO_SESSION);
    expect(await read(third)).toMatchObject({ kind: "session", cookie: null });
  });
});

describe("ending all other sessions with rotations and edits in flight", () => {
  it("ends all of them", async ({ expect }) => {
    for (let round = 0; round < 20; round += 1) {
      const userId = `storm-${round}`;
      const mine = await signIn({ userId });
      const others = await Promise.all(Array.from({ length: 5 }, () => signIn({ userId })));
      const known = [...others];
      const storm = others.flatMap((other) => [
        (async () => {
          let present = other;
          for (let i = 0; i < 5; i += 1) {
            const rotated = await rotate(present, i === 3 ? "login" : "periodic");
            if (rotated.kind !== "rotated") return;
            present = rotated.cookie;
            known.push(present);
          }
        })(),
        set(other, { a: 1 }),
      ]);
      const ended = endOthers(mine);
      await Promise.all([...storm, ended]);
      expect(await ended).toMatchObject({ kind: "ended", ended: 5 });
      for (const cookie of known) expect(await isValid(cookie)).toBe(false);
      expect(await isValid(mine)).toBe(true);
    }
  });

  it("ends a session whose rotation arrives after it", async ({ expect }) => {
    const userId = "in-flight";
    const [mine, other] = [await signIn({ userId }), await signIn({ userId })];
    tap.beforeNext(() => endOthers(mine));
    expect(await rotate(other)).toEqual(NO_SESSION);
  });
});
