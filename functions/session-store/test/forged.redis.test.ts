import { beforeAll, describe, it } from "vitest";
import { countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { encodeSignedCookie, type SessionCookie, verifyCookie } from "../cookie.ts";
import { openBrowser, openSignedIn, type Service } from "./browser.ts";
import { INSTANCE, SECRET, startIsolate } from "./deployment.ts";

const { redis } = useTestStores("redis");
let service: Service;

beforeAll(async () => {
  service = startIsolate(redis);
});

/** `COOKIES=10000 npx vitest run functions/session-store/test/forged` for the long run. */
const COOKIES = Number(process.env["COOKIES"] ?? 500);
const LANES = 2;

/** Sends a call with each cookie. Returns the round trips to the store, and a count of each result. */
async function tried(count: number, cookieOf: (index: number) => string) {
  const reported: Record<string, number> = {};
  let next = 0;
  const lane = async () => {
    const one = openBrowser(service);
    for (let index = next++; index < count; index = next++) {
      const [method, path, body] = CALLS[index % CALLS.length] ?? CALLS[0];
      const reply = await one.call(method, path, {
        headers: { Cookie: `__Host-sid=${cookieOf(index)}` },
        ...(body === undefined ? {} : { body }),
      });
      const output = `${reply.status} ${reply.body["code"]} ${reply.headers.get("Kv-Cost")}`;
      reported[output] = (reported[output] ?? 0) + 1;
    }
  };
  const trips = await countRoundTrips(redis, () =>
    Promise.all(Array.from({ length: LANES }, lane)),
  );
  return { trips, told: reported };
}

const CALLS = [
  ["GET", "/session", undefined],
  ["PATCH", "/session", { set: { a: 1 } }],
  ["POST", "/session/rotate", { reason: "login" }],
  ["GET", "/sessions", undefined],
  ["DELETE", "/sessions", undefined],
] as const;

/** Replaces one character with another from the same alphabet. */
function altered(text: string, at: number): string {
  const swapped = text[at] === "A" ? "B" : "A";
  return text.slice(0, at) + swapped + text.slice(at + 1);
}

/** On a busy machine a few calls are retried; each adds a round trip. */
const AGAIN_MAX = COOKIES / 100;

describe(`${COOKIES} invalid cookies`, () => {
  it("are rejected without a call to the store if their signature is wrong", async ({ expect }) => {
    const real = (await openSignedIn(service, {}, "ann")).cookie.replace("__Host-sid=", "");
    const parts = verifyCookie(real, { instance: INSTANCE, secrets: [SECRET] });
    if (parts === null) throw new Error("the cookie was not made here");
    const forgers = [
      (index: number) => altered(real, index % real.length),
      (index: number) =>
        encodeSignedCookie(parts, INSTANCE, { ...SECRET, secret: `${index}`.padEnd(32) }),
      (index: number) => encodeSignedCookie(parts, `other-${index}`, SECRET),
      (index: number) => encodeSignedCookie(parts, INSTANCE, { ...SECRET, kid: `k${index + 2}` }),
      (index: number) => real.slice(0, index % real.length),
    ];
    const { trips, told: reported } = await tried(COOKIES, (index) => {
      const forge = forgers[Math.floor(index / CALLS.length) % forgers.length];
      const cookie = forge?.(index) ?? "";
      return cookie === real ? "" : cookie;
    });
    expect(trips).toBe(0);
    expect(reported).toEqual({ "401 no_session trips=0, requests=0": COOKIES });
  });

  it("are rejected in one round trip if there is no such session, and create none", async ({
    expect,
  }) => {
    const ann = await openSignedIn(service, {}, "ann");
    const known = verifyCookie(ann.cookie.replace("__Host-sid=", ""), {
      instance: INSTANCE,
      secrets: [SECRET],
    });
    const ended = await openSignedIn(service, {}, "bob");
    const endedCookie = ended.cookie.replace("__Host-sid=", "");
    await ended.call("DELETE", "/session");
    const digits = (index: number, length: number) => String(index).padStart(length, "0");
    if (known === null) throw new Error("the cookie was not made here");
    const unknown: ((index: number) => Partial<SessionCookie>)[] = [
      // Session fixation: a real user's session, with a token of the attacker's choice.
      (index: number) => ({ token: digits(index, 43) }),
      (index: number) => ({ publicId: digits(index, 22) }),
      (index: number) => ({ tenant: `tenant-${index}` }),
    ];
    // The first call of a script sends its source.
    await tried(CALLS.length, () => endedCookie);
    const { trips, told: reported } = await tried(COOKIES, (index) => {
      const kind = Math.floor(index / CALLS.length) % (unknown.length + 1);
      const fields = unknown[kind]?.(index);
      if (fields === undefined) return endedCookie;
      return encodeSignedCookie({ ...known, ...fields }, INSTANCE, SECRET);
    });
    expect(trips).toBeLessThanOrEqual(COOKIES + AGAIN_MAX);
    // Here all lanes run in one process, so calls of the same tick share a request.
    const {
      "401 no_session trips=1, requests=1": alone = 0,
      "401 no_session trips=1, requests=0": batched = 0,
      "401 no_session trips=0, requests=0": foreign = 0,
      ...again
    } = reported;
    // A quarter of the cookies are of other tenants, which the three calls with an API key reject at once.
    expect(foreign).toBe((COOKIES / 4 / CALLS.length) * 3);
    expect(alone + batched + foreign).toBeGreaterThanOrEqual(COOKIES - AGAIN_MAX);
    for (const answer of Object.keys(again)) expect(answer).toMatch(/^401 no_session trips=[23],/);
    expect(await ann.call("GET", "/session")).toMatchObject({ status: 200 });
    expect(await ann.call("GET", "/sessions")).toMatchObject({ status: 200 });
  });
});
