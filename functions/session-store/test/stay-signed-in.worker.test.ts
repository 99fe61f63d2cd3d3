import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { newUser, openBrowser, openSignedIn, type TestResponse } from "./browser.ts";

const service = {
  fetch: (url: string, init: RequestInit) => exports.default.fetch(url, init),
  origin: "https://worker.test",
  key: inject("apiKey"),
};

const DAY_MS = 86_400_000;
const MONTHS = { idleMs: 30 * DAY_MS, absoluteMs: 365 * DAY_MS };

const maxAgeOf = ({ headers }: TestResponse) =>
  Number(/; Max-Age=(\d+);/.exec(headers.getSetCookie()[0] ?? "")?.[1]);

describe("a cookie that ends with the browser", () => {
  const attributesOf = ({ headers }: TestResponse) =>
    headers.getSetCookie().map((line) => line.slice(line.indexOf(";")));
  const ATTRIBUTES = ["; Path=/; HttpOnly; Secure; SameSite=Lax"];

  it("has no Max-Age, whichever call sets it", async ({ expect }) => {
    const browser = openBrowser(service);
    const begun = await browser.signIn(newUser(), { endsWithBrowser: true });
    expect(attributesOf(begun)).toEqual(ATTRIBUTES);
    const old = browser.cookie;
    const calls = [
      ["POST", "/session/rotate", undefined],
      ["GET", "/session", undefined],
      ["GET", "/sessions", undefined],
      ["PATCH", "/session", { set: { a: 1 } }],
      ["PUT", "/session/cart/pen", { quantity: 1 }],
      ["DELETE", "/sessions", undefined],
    ] as const;
    for (const [method, path, body] of calls) {
      const reply = await browser.call(method, path, { body, headers: { Cookie: old } });
      expect([path, reply.status, attributesOf(reply)]).toEqual([path, 200, ATTRIBUTES]);
    }
    const login = await browser.call("POST", "/session/rotate", { body: { reason: "login" } });
    expect(attributesOf(login)).toEqual(ATTRIBUTES);
    expect(maxAgeOf(await browser.call("DELETE", "/session"))).toBe(0);
  });

  it("cannot be turned into a lasting one", async ({ expect }) => {
    const browser = await openSignedIn(service, { endsWithBrowser: true });
    const headers = { Cookie: browser.cookie.replace("=1b+", "=1+") };
    expect(await browser.call("GET", "/session", { headers })).toMatchObject({ status: 401 });
  });
});

describe("a user who wants to stay signed in", () => {
  it("gets a session and a cookie with the lifetime that the backend sets", async ({ expect }) => {
    const browser = openBrowser(service);
    const begun = await browser.signIn(newUser(), MONTHS);
    expect(begun.status).toBe(201);
    const createdAt = Number(begun.body["createdAt"]);
    expect(begun.body).toMatchObject({
      idleExpiresAt: createdAt + 30 * DAY_MS,
      absoluteExpiresAt: createdAt + 365 * DAY_MS,
    });
    expect(maxAgeOf(begun)).toBe((365 * DAY_MS) / 1_000);
  });

  it("keeps that lifetime when any call replaces the cookie", async ({ expect }) => {
    const browser = await openSignedIn(service, MONTHS);
    const old = browser.cookie;
    const rotated = await browser.call("POST", "/session/rotate");
    const next = browser.cookie;
    expect([maxAgeOf(rotated), next === old]).toEqual([(365 * DAY_MS) / 1_000, false]);
    const calls = [
      ["GET", "/session", undefined],
      ["GET", "/sessions", undefined],
      ["PATCH", "/session", { set: { a: 1 } }],
      ["PUT", "/session/cart/pen", { quantity: 1 }],
      // This call comes last, because it invalidates all older cookies.
      ["DELETE", "/sessions", undefined],
    ] as const;
    for (const [method, path, body] of calls) {
      const reply = await browser.call(method, path, { body, headers: { Cookie: old } });
      expect([path, reply.status, maxAgeOf(reply)]).toEqual([path, 200, (365 * DAY_MS) / 1_000]);
    }
    expect(await browser.call("GET", "/session")).toMatchObject({ status: 200 });
  });

  it("gets the same session again with the same Idempotency-Key, but not with other timeouts", async ({
    expect,
  }) => {
    const [userId, headers] = [newUser(), { "Idempotency-Key": newUser() }];
    const browser = openBrowser(service);
    const first = await browser.signIn(userId, MONTHS, headers);
    const again = await browser.signIn(userId, MONTHS, headers);
    expect(again).toMatchObject({ status: 201, body: first.body });
    expect(maxAgeOf(again)).toBe((365 * DAY_MS) / 1_000);
    const other = await browser.signIn(userId, { ...MONTHS, idleMs: DAY_MS }, headers);
    expect(other).toMatchObject({ status: 422, body: { code: "idempotency_mismatch" } });
  });

  it("gets a clear error if the timeouts are invalid", async ({ expect }) => {
    const bounds = "must be between 60000 and 34560000000";
    const faults = [
      [{ idleMs: 59_999 }, "body.idleMs", bounds],
      [{ absoluteMs: 400 * DAY_MS + 1 }, "body.absoluteMs", bounds],
      [
        { idleMs: 30 * DAY_MS },
        "body.idleMs",
        "must not exceed absoluteMs, which defaults to 43200000",
      ],
    ] as const;
    for (const [life, at, message] of faults) {
      const rejected = await openBrowser(service).signIn(newUser(), life);
      expect(rejected).toMatchObject({
        status: 400,
        body: { code: "bad_body", errors: [{ at, message }] },
      });
    }
    const longest = { idleMs: 400 * DAY_MS, absoluteMs: 400 * DAY_MS };
    expect(await openBrowser(service).signIn(newUser(), longest)).toMatchObject({ status: 201 });
  });
});
