import { env } from "cloudflare:workers";
import { beforeEach, describe, inject, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { createTestService } from "../../http/test/app-fixture.ts";

const APP = "https://app.example";
const HERE = "https://worker.test/session-store";

const shell = (bindings: Readonly<Record<string, string>> = {}) =>
  createTestService({ env, key: inject("apiKey"), bindings });

beforeEach(() => {
  spyOnLog("error");
});

async function signedIn(bindings: Readonly<Record<string, string>> = {}) {
  const begun = await shell(bindings).call(`${HERE}/sessions`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ userId: `cookies-${crypto.randomUUID()}` }),
  });
  return begun.headers.getSetCookie()[0]?.split(";")[0] ?? "";
}

const corsOf = (headers: Headers) =>
  Object.fromEntries(
    [...headers].filter(([name]) => name.startsWith("access-control-") || name === "vary"),
  );

describe("a browser in the local network", () => {
  it("has a session over plain http only with SESSION_LAN_HTTP", async ({ expect }) => {
    const lan = "http://192.168.1.20:8787/session-store";
    const allowing = shell({ SESSION_LAN_HTTP: "true" });
    const begun = await allowing.call(`${lan}/sessions`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify({ userId: `cookies-${crypto.randomUUID()}` }),
    });
    const [cookie = ""] = begun.headers.getSetCookie();
    expect(cookie).toMatch(/^sid=(?!.*Secure)/);
    const headers = { Authorization: "", Cookie: cookie.replace(/;.*/, "") };
    expect((await allowing.call(`${lan}/session/cart`, { headers })).status).toBe(200);
    expect((await shell().call(`${lan}/session/cart`, { headers })).status).toBe(401);
  });
});

describe("browsers of other origins", () => {
  const bindings = { SESSION_ORIGINS: APP, CORS_ORIGINS: "*" };
  const preflight = (path: string, method: string, origin = APP) =>
    shell(bindings).call(HERE + path, {
      method: "OPTIONS",
      headers: { Authorization: "", Origin: origin, "Access-Control-Request-Method": method },
    });

  it("may send the cookie if SESSION_ORIGINS names them", async ({ expect }) => {
    const Cookie = await signedIn();
    const headers = { Authorization: "", Origin: APP, Cookie };
    const read = await shell(bindings).call(`${HERE}/session/cart`, { headers });
    expect(read.status).toBe(200);
    expect(corsOf(read.headers)).toMatchObject({
      "access-control-allow-origin": APP,
      "access-control-allow-credentials": "true",
      "access-control-expose-headers": expect.stringContaining("ETag"),
      vary: "Cookie, Origin",
    });
    const body = JSON.stringify({ quantity: 1 });
    const changed = await shell(bindings).call(`${HERE}/session/cart/pen`, {
      method: "PUT",
      headers: { ...headers, "Content-Type": "application/json" },
      body,
    });
    expect(changed.status).toBe(200);
  });

  it("can read why a write with a wrong clock is rejected, and so correct it", async ({
    expect,
  }) => {
    const headers = { Authorization: "", Origin: APP, Cookie: await signedIn(), "Kv-Sent-At": "1" };
    const late = await shell(bindings).call(`${HERE}/session/cart/pen`, {
      method: "DELETE",
      headers,
    });
    expect(late.json()).toMatchObject({ code: "not_in_time", outcome: "not_applied" });
    expect(corsOf(late.headers)).toMatchObject({
      "access-control-allow-origin": APP,
      "access-control-allow-credentials": "true",
    });
  });

  it("get the expected response to their preflight request", async ({ expect }) => {
    const asked = await preflight("/session", "PATCH");
    expect(asked.status).toBe(204);
    expect(corsOf(asked.headers)).toMatchObject({
      "access-control-allow-origin": APP,
      "access-control-allow-credentials": "true",
      "access-control-allow-methods": "GET, PATCH, DELETE, HEAD, OPTIONS",
      "access-control-allow-headers": expect.stringContaining("If-Match"),
    });
  });

  it("may not send credentials to an endpoint that needs an API key, even on the same path", async ({
    expect,
  }) => {
    const byKey = corsOf((await preflight("/sessions", "POST")).headers);
    expect(byKey["access-control-allow-credentials"]).toBeUndefined();
    expect(byKey["access-control-allow-origin"]).toBe("*");
    const byCookie = corsOf((await preflight("/sessions", "DELETE")).headers);
    expect(byCookie["access-control-allow-credentials"]).toBe("true");
  });

  it("get no CORS headers if SESSION_ORIGINS does not name them, even if CORS_ORIGINS does", async ({
    expect,
  }) => {
    const evil = "https://evil.example";
    expect(corsOf((await preflight("/session", "GET", evil)).headers)).toEqual({
      vary: "Cookie, Origin",
    });
    const Cookie = await signedIn();
    const read = await shell(bindings).call(`${HERE}/session`, {
      headers: { Origin: evil, Cookie },
    });
    expect(corsOf(read.headers)).toEqual({ vary: "Cookie, Origin" });
  });
});

describe("the cookie", () => {
  it("has another name over plain http on this machine", async ({ expect }) => {
    const local = "http://127.0.0.1:8787/session-store";
    const text = (await signedIn()).replace("__Host-sid=", "");
    const statusOf = async (base: string, Cookie: string) =>
      (await shell().call(`${base}/session`, { headers: { Cookie } })).status;
    expect(await statusOf(local, `sid=${text}`)).toBe(200);
    expect(await statusOf(local, `__Host-sid=${text}`)).toBe(401);
    expect(await statusOf(HERE, `sid=${text}`)).toBe(401);
  });

  it("is not read from a name that begins with a Unicode space", async ({ expect }) => {
    // workerd reads and writes headers as UTF-8, and logs a warning about it.
    const Cookie = `a=1; \u00a0${await signedIn()}`;
    const read = await shell().call(`${HERE}/session`, { headers: { Cookie } });
    expect([read.status, read.headers.get("Kv-Cost")]).toEqual([401, "trips=0, requests=0"]);
  });

  it("is valid for one deployment only", async ({ expect }) => {
    const Cookie = await signedIn();
    const other = await shell({ INSTANCE: "elsewhere" }).call(`${HERE}/session`, {
      headers: { Cookie },
    });
    expect([other.status, other.headers.get("Kv-Cost")]).toEqual([401, "trips=0, requests=0"]);
  });
});

describe("a missing or malformed secret", () => {
  it("results in not_configured, with the secret's name", async ({ expect }) => {
    const Cookie = await signedIn();
    for (const SESSION_SECRETS of ["", "{", "{}", '{"k1":"short"}', '{"1":"x"}']) {
      const { call } = shell({ SESSION_SECRETS });
      const read = await call(`${HERE}/session`, { headers: { Cookie } });
      expect([SESSION_SECRETS, read.status, read.code]).toEqual([
        SESSION_SECRETS,
        503,
        "not_configured",
      ]);
      expect(read.json()).toMatchObject({ detail: expect.stringMatching(/^SESSION_SECRETS/) });
      const begun = await call(`${HERE}/sessions`, {
        method: "POST",
        headers: { "Content-Type": "application/json" },
        body: '{"userId":"a"}',
      });
      expect(begun.code).toBe("not_configured");
    }
  });
});
