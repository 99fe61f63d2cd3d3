import { Hono } from "hono";
import { beforeAll, describe, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { countCommands, countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { session } from "../index.ts";
import { SESSION_POLICY, SESSIONS_MAX } from "../lifetime-policy.ts";
import { createCalls, nextCookie } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";
import { ORIGIN, ownApp } from "./own-app.ts";

const { redis, direct } = useTestStores("redis");
let fixture: Fixture;

const CLOCK_TOLERANCE_MS = 5_000;
const DAY_MS = 86_400_000;
const { idleMs, absoluteMs } = SESSION_POLICY;

beforeAll(async () => {
  fixture = createFixture(redis);
});

const calls = () => createCalls(fixture);

/** Creates a session that has been idle for half of its idle timeout, and returns its cookie. */
function idleSession() {
  const aheadMs = -idleMs / 2;
  const past = createFixture(redis, {
    instance: fixture.instance,
    wrap: (port) => withStoreClock(port, () => aheadMs),
  });
  past.setAhead(aheadMs);
  return createCalls(past).signIn();
}

const trips = (work: () => Promise<unknown>) => countRoundTrips(redis, work);
const commands = (work: () => Promise<unknown>) => countCommands(direct, work);

const cart = { changes: [{ kind: "add", name: "c:pen", value: 1 }], needsCart: true } as const;
const minus = { changes: [{ kind: "add", name: "c:pen", value: -1 }], needsCart: true } as const;
const CALLS = {
  creation: (_: string) => calls().signIn(),
  read: (cookie: string) => calls().read(cookie),
  "write of a field": (cookie: string) => calls().set(cookie, { a: 1 }),
  "add to the cart": (cookie: string) => calls().update(cookie, cart),
  rotation: (cookie: string) => calls().rotate(cookie),
  login: (cookie: string) => calls().rotate(cookie, "login"),
  list: (cookie: string) => calls().list(cookie),
  "end of the others": (cookie: string) => calls().endOthers(cookie),
  "end of one": (cookie: string) => calls().end(cookie, "x".repeat(22)),
  end: (cookie: string) => calls().end(cookie),
};

/** The backend operations that need no cookie, for a user with two sessions. */
const BACKEND_CALLS = {
  "list for the backend": (userId: string) => calls().listOfUser(userId),
  "end of one by the backend": (userId: string) => calls().endOfUser(userId, "x".repeat(22)),
  "end of all by the backend": (userId: string) => calls().endAllOfUser(userId),
};

async function userWithTwo(): Promise<string> {
  const userId = `two-${crypto.randomUUID()}`;
  for (const _ of ["phone", "laptop"]) await calls().signIn({ userId });
  return userId;
}

describe("one round trip is enough for", () => {
  for (const [name, call] of Object.entries(CALLS)) {
    it(name, async ({ expect }) => {
      // The first call of a script sends its source.
      await call(await calls().signIn());
      const cookie = await calls().signIn();
      expect(await trips(() => call(cookie))).toBe(1);
      expect(await fixture.settled()).toBe(0);
    });
  }

  it("a sign-in behind session()", async ({ expect }) => {
    ignoreStalls({ aheadMs: 30_000 });
    const { send } = ownApp(redis);
    const signIn = () => send("POST /behind-session", { body: { userId: "ann" } });
    await signIn();
    expect(await trips(signIn)).toBe(1);
  });

  it("a read behind a tenant's guard, and none for another tenant's cookie", async ({ expect }) => {
    ignoreStalls({ aheadMs: 30_000 });
    const { env, signedIn } = ownApp(redis, { MULTI_TENANT: "true" });
    const app = new Hono()
      .use(session({ tenant: () => "south", optional: true }))
      .get("/", session(), (c) => c.text(""));
    const visit = async (tenant: string) => {
      const headers = { Cookie: await signedIn({ userId: "ann", tenant }) };
      return await trips(async () => await app.request(ORIGIN, { headers }, env));
    };
    await visit("south");
    expect([await visit("south"), await visit("north")]).toEqual([1, 0]);
  });

  for (const [name, call] of Object.entries(BACKEND_CALLS)) {
    it(name, async ({ expect }) => {
      await call(await userWithTwo());
      const userId = await userWithTwo();
      expect(await trips(() => call(userId))).toBe(1);
      await fixture.settled();
    });
  }

  it("a sign-in that ends the oldest session, and one more after the response", async ({
    expect,
  }) => {
    const userId = "full";
    for (let open = 0; open < SESSIONS_MAX; open += 1) await calls().signIn({ userId });
    expect(await trips(() => calls().signIn({ userId }))).toBe(1);
    expect(await trips(() => fixture.settled())).toBe(1);
  });

  it("a sign-in that adopts the cart of a guest, and one more after the response", async ({
    expect,
  }) => {
    const { signIn } = calls();
    await signIn({ adopts: await signIn({ isGuest: true }) });
    await fixture.settled();
    const guest = await signIn({ isGuest: true });
    expect(await trips(() => signIn({ adopts: guest }))).toBe(1);
    expect(await trips(() => fixture.settled())).toBe(1);
  });

  it("a call with a cookie that has been rotated", async ({ expect }) => {
    const { signIn, rotate, read, set } = calls();
    const cookie = await signIn();
    await rotate(cookie);
    expect(await trips(() => read(cookie))).toBe(1);
    expect(await trips(() => set(cookie, { a: 1 }))).toBe(1);
  });

  it("a read after a tenth of the idle timeout, and one more after the response", async ({
    expect,
  }) => {
    const { read } = calls();
    await fixture.settled();
    const cookie = await idleSession();
    expect(await trips(() => read(cookie))).toBe(1);
    expect(await trips(() => fixture.settled())).toBe(1);
    expect(await trips(() => read(cookie))).toBe(1);
    expect(await fixture.settled()).toBe(0);
  });
});

describe("the commands that Redis runs", () => {
  it("match docs/costs.md", async ({ expect }) => {
    const spent: Record<string, number> = {};
    const { read, ...otherCalls } = CALLS;
    await read(await calls().signIn());
    const cold = createCalls(createFixture(redis));
    const first = await cold.signIn();
    spent["first read"] = await commands(() => cold.read(first));
    // A reply that a stall has delayed does not confirm the Worker's clock.
    await expect.poll(() => commands(() => cold.read(first))).toBe(3);
    for (const [name, call] of Object.entries(otherCalls)) {
      await call(await calls().signIn());
      const cookie = await calls().signIn();
      spent[name] = await commands(() => call(cookie));
    }
    for (const [name, call] of Object.entries(BACKEND_CALLS)) {
      await call(await userWithTwo());
      const userId = await userWithTwo();
      spent[name] = await commands(() => call(userId));
    }
    const shopper = await calls().signIn({ isGuest: true });
    await calls().update(shopper, cart);
    spent["last one taken from the cart"] = await commands(() => calls().update(shopper, minus));
    await fixture.settled();
    spent["creation that adopts a guest's"] = await commands(() =>
      calls().signIn({ adopts: shopper }),
    );
    spent["end of the replaced session"] = await commands(() => fixture.settled());
    await calls().read(await idleSession());
    spent["touch after a read"] = await commands(() => fixture.settled());
    expect(spent).toEqual({
      creation: 9,
      "first read": 4,
      "write of a field": 9,
      "add to the cart": 9,
      rotation: 5,
      login: 5,
      list: 4,
      "end of the others": 8,
      "end of one": 4,
      end: 6,
      "list for the backend": 3,
      "end of one by the backend": 3,
      "end of all by the backend": 7,
      "last one taken from the cart": 10,
      "creation that adopts a guest's": 11,
      "end of the replaced session": 6,
      "touch after a read": 7,
    });
  });
});

describe("the data in Redis", () => {
  it("consists of the session, its user and stored results, each with an expiry", async ({
    expect,
  }) => {
    fixture = createFixture(redis);
    const { signIn, set, update, rotate, endOthers, opened } = calls();
    const deadlineMs = 20_000;
    const cookie = await signIn({ userId: "kept", idempotencyKey: "k" });
    await set(cookie, { a: 1 }, { deadlineMs });
    const caller = { idempotencyKey: "k", scope: "cart/pen/add" };
    await update(cookie, { ...cart, caller }, { deadlineMs });
    await endOthers(nextCookie(await rotate(cookie)), { deadlineMs });
    const { publicId, userHash } = opened(cookie);
    const found = new Map<string, number>();
    for (const key of await direct.keys(`${fixture.instance}:*`)) {
      found.set(
        key.slice(`${fixture.instance}:session-store:-:test:`.length),
        await direct.pttl(key),
      );
    }
    const expected = new Map<RegExp, number>([
      [new RegExp(`^session:${publicId}$`), idleMs],
      [new RegExp(`^user:${userHash}$`), absoluteMs],
      [/^creation:caller-sessions-k$/, DAY_MS + 10_000],
      [new RegExp(`^session:${publicId}:operation:caller-cart/pen/add-k$`), DAY_MS + deadlineMs],
      [new RegExp(`^session:${publicId}:operation:worker-[^:]+$`), deadlineMs + 900],
      [new RegExp(`^session:${publicId}:operation:worker-[^:]+$`), deadlineMs + 900],
    ]);
    expect(found.size).toBe(6);
    for (const [key, ttlMs] of found) {
      const [, wantedMs = 0] = [...expected].find(([pattern]) => pattern.test(key)) ?? [];
      expect(ttlMs, key).toBeGreaterThan(0);
      expect(Math.abs(ttlMs - wantedMs), `${key} ${ttlMs}`).toBeLessThan(CLOCK_TOLERANCE_MS);
    }
  });

  it("holds no token", async ({ expect }) => {
    fixture = createFixture(redis);
    const { signIn, rotate, opened } = calls();
    const first = await signIn({ idempotencyKey: "k" });
    const cookies = [first, nextCookie(await rotate(first)), await signIn()];
    cookies.push(nextCookie(await rotate(cookies[2] ?? "", "login")));
    let stored = "";
    for (const key of await direct.keys(`${fixture.instance}:*`)) {
      const isHash = (await direct.type(key)) === "hash";
      const value = isHash ? await direct.hgetall(key) : await direct.get(key);
      stored += `${key} ${JSON.stringify(value)}\n`;
    }
    for (const cookie of cookies) {
      expect(stored).toContain(opened(cookie).publicId);
      expect(stored).not.toContain(opened(cookie).token);
    }
  });

  it("holds nothing of an ended session except the result of its creation", async ({ expect }) => {
    fixture = createFixture(redis);
    const { signIn, end } = calls();
    await end(await signIn({ userId: "gone" }));
    const kept = (await direct.keys(`${fixture.instance}:*`)).map((key) => key.split(":")[4]);
    expect(kept).toEqual(["creation"]);
  });
});
