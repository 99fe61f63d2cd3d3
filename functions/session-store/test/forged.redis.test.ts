import { beforeAll, describe, it } from "vitest";
import { countRoundTrips } from "../../../local/testing/store-costs.ts";
import { useTestStores } from "../../../local/testing/use-test-stores.ts";
import { openCookie, type SessionCookie, sealCookie } from "../cookie.ts";
import { openBrowser, openSignedIn, type Service } from "./browser.ts";
import { deployed, INSTANCE, SECRET } from "./deployment.ts";

const { redis } = useTestStores("redis");
let service: Service;

beforeAll(async () => {
  service = deployed(redis);
});

/** `COOKIES=10000 npx vitest run functions/session-store/test/forged` for the long run. */
const COOKIES = Number(process.env["COOKIES"] ?? 500);
const LANES = 2;

/** Sends a call with each cookie. Returns the round trips to the store, and a count of each result. */
async function tried(count: number, cookieOf: (which: number) => string) {
  const told: Record<string, number> = {};
  let next = 0;
  const lane = async () => {
    const one = openBrowser(service);
    for (let which = next++; which < count; which = next++) {
      const [method, path, body] = CALLS[which % CALLS.length] ?? CALLS[0];
      const reply = await one.call(method, path, {
        headers: { Cookie: `__Host-sid=${cookieOf(which)}` },
        ...(body === undefined ? {} : { body }),
      });
      const said = `${reply.status} ${reply.body["code"]} ${reply.headers.get("Kv-Cost")}`;
      told[said] = (told[said] ?? 0) + 1;
    }
  };
  const trips = await countRoundTrips(redis, () =>
    Promise.all(Array.from({ length: LANES }, lane)),
  );
  return { trips, told };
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
    const parts = openCookie(real, { instance: INSTANCE, secrets: [SECRET] });
    if (parts === null) throw new Error("the cookie was not made here");
    const forgers = [
      (which: number) => altered(real, which % real.length),
      (which: number) => sealCookie(parts, INSTANCE, { ...SECRET, secret: `${which}`.padEnd(32) }),
      (which: number) => sealCookie(parts, `other-${which}`, SECRET),
      (which: number) => sealCookie(parts, INSTANCE, { ...SECRET, kid: `k${which + 2}` }),
      (which: number) => real.slice(0, which % real.length),
    ];
    const { trips, told } = await tried(COOKIES, (which) => {
      const forge = forgers[Math.floor(which / CALLS.length) % forgers.length];
      const cookie = forge?.(which) ?? "";
      return cookie === real ? "" : cookie;
    });
    expect(trips).toBe(0);
    expect(told).toEqual({ "401 no_session trips=0, requests=0": COOKIES });
  });

  it("are rejected in one round trip if there is no such session, and create none", async ({
    expect,
  }) => {
    const ann = await openSignedIn(service, {}, "ann");
    const known = openCookie(ann.cookie.replace("__Host-sid=", ""), {
      instance: INSTANCE,
      secrets: [SECRET],
    });
    const ended = await openSignedIn(service, {}, "bob");
    const endedCookie = ended.cookie.replace("__Host-sid=", "");
    await ended.call("DELETE", "/session");
    const digits = (which: number, length: number) => String(which).padStart(length, "0");
    if (known === null) throw new Error("the cookie was not made here");
    const unknown: ((which: number) => Partial<SessionCookie>)[] = [
      // Session fixation: a real user's session, with a token of the attacker's choice.
      (which: number) => ({ token: digits(which, 43) }),
      (which: number) => ({ publicId: digits(which, 22) }),
      (which: number) => ({ tenant: `tenant-${which}` }),
    ];
    // The first call of a script sends its source.
    await tried(CALLS.length, () => endedCookie);
    const { trips, told } = await tried(COOKIES, (which) => {
      const kind = Math.floor(which / CALLS.length) % (unknown.length + 1);
      const fields = unknown[kind]?.(which);
      if (fields === undefined) return endedCookie;
      return sealCookie({ ...known, ...fields }, INSTANCE, SECRET);
    });
    expect(trips).toBeLessThanOrEqual(COOKIES + AGAIN_MAX);
    // Here all lanes run in one process, so calls of the same tick share a request.
    const {
      "401 no_session trips=1, requests=1": alone = 0,
      "401 no_session trips=1, requests=0": batched = 0,
      ...again
    } = told;
    expect(alone + batched).toBeGreaterThanOrEqual(COOKIES - AGAIN_MAX);
    for (const answer of Object.keys(again)) expect(answer).toMatch(/^401 no_session trips=[23],/);
    expect(await ann.call("GET", "/session")).toMatchObject({ status: 200 });
    expect(await ann.call("GET", "/sessions")).toMatchObject({ status: 200 });
  });
});
