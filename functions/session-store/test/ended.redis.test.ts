import { describe, inject, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { createCalls, nextCookie } from "./calls.ts";
import { createFixture, NEW_SECRET } from "./fixture.ts";

const MINUTE_MS = 60_000;

/** A deployment whose store clock can be set ahead. Redis itself does not expire keys by it, only the scripts do. */
function timed() {
  let aheadMs = 0;
  const fixture = createFixture(inject("redis"), {
    wrap: (port) => withStoreClock(port, () => aheadMs),
    policy: { absoluteMs: 40 * MINUTE_MS },
  });
  const later = (ms: number) => {
    aheadMs += ms;
    fixture.setAhead(aheadMs);
  };
  return { fixture, later, ...createCalls(fixture) };
}

type World = ReturnType<typeof timed>;

/** The ways in which a cookie loses its session. */
const ENDS: Record<string, (world: World, cookie: string) => Promise<unknown>> = {
  "a sign-out": ({ end }, cookie) => end(cookie),
  "a sign-out from another session": async ({ signIn, end, opened }, cookie) =>
    end(await signIn({ userId: "one" }), opened(cookie).publicId),
  "the end of all others": async ({ signIn, endOthers }) =>
    endOthers(await signIn({ userId: "one" })),
  "a login": ({ rotate }, cookie) => rotate(cookie, "login"),
  "the end of its grace": async ({ rotate, later }, cookie) => {
    await rotate(cookie);
    later(31_000);
  },
  "the idle limit": async ({ later }) => later(31 * MINUTE_MS),
  "the absolute limit": async ({ later, set, fixture }, cookie) => {
    later(20 * MINUTE_MS);
    await set(cookie, { a: 1 });
    await fixture.settled();
    later(21 * MINUTE_MS);
  },
};

/** After these the session is still open, with another token. */
const LEAVES_BEHIND = new Set(["a login", "the end of its grace"]);
const SIGN_OUTS = new Set(["signing out", "signing out another"]);

/** What a caller may try with the cookie. `bystander` is another session of the user. */
const TRIES: Record<string, (world: World, cookie: string, bystander: string) => Promise<unknown>> =
  {
    reading: ({ read }, cookie) => read(cookie),
    listing: ({ list }, cookie) => list(cookie),
    editing: ({ set }, cookie) => set(cookie, { stolen: 1 }),
    rotating: ({ rotate }, cookie) => rotate(cookie),
    "logging in": ({ rotate }, cookie) => rotate(cookie, "login"),
    "signing out": ({ end }, cookie) => end(cookie),
    "signing out another": ({ end, opened }, cookie, bystander) =>
      end(cookie, opened(bystander).publicId),
    "signing out all others": ({ endOthers }, cookie) => endOthers(cookie),
  };

describe("a cookie whose session has ended", () => {
  for (const [what, ended] of Object.entries(ENDS)) {
    it(`by ${what} opens nothing and changes nothing`, async ({ expect }) => {
      for (const [index, attempt] of Object.entries(TRIES)) {
        const world = timed();
        const cookie = await world.signIn({ userId: "one" });
        await ended(world, cookie);
        const bystander = await world.signIn({ userId: "one" });
        const kind = LEAVES_BEHIND.has(what) && SIGN_OUTS.has(index) ? "left_behind" : "no_session";
        expect(await attempt(world, cookie, bystander), index).toEqual({ kind });
        expect(await world.isValid(bystander), index).toBe(true);
        expect(await world.fixture.settled(), index).toBe(0);
      }
    });
  }

  it("is the only cookie that a login ends", async ({ expect }) => {
    const world = timed();
    const cookie = await world.signIn({ userId: "one" });
    const next = nextCookie(await world.rotate(cookie, "login"));
    for (const attempt of Object.values(TRIES)) await attempt(world, cookie, next);
    expect(await world.read(next)).toMatchObject({ session: { data: [], version: "1" } });
  });
});

describe("a retried sign-in whose cookie needs a signing secret that this Worker does not have", () => {
  it("may succeed while the secret can still arrive with a deployment, and not later", async ({
    expect,
  }) => {
    const fixture = createFixture(inject("redis"));
    const repeated = { userId: "ann", idempotencyKey: "sign-in" };
    await createCalls(fixture).create(repeated);
    const withoutSecret = fixture.newIsolate({ secrets: [NEW_SECRET] });
    const { create } = createCalls(withoutSecret);
    expect(await create(repeated)).toEqual({ kind: "unknown_secret", isRemoved: false });
    withoutSecret.setAhead(11 * MINUTE_MS);
    expect(await create(repeated)).toEqual({ kind: "unknown_secret", isRemoved: true });
  });
});
