/** What a visitor can do with nothing but her cookie, and what a backend can do with the cookie of another tenant. */
import { env } from "cloudflare:workers";
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { Hono } from "hono";
import { describe, expect, it } from "vitest";
import { createApp } from "../../app.ts";
import { withLongDeadline } from "../../http/test/long-deadline.ts";
import { createDepsFor } from "../../runtime/deps.ts";
import { tooling } from "../../tooling/index.ts";
import { sessionStoreRoutes } from "../http/routes.ts";
import { sessionStore } from "../index.ts";
import { openSignedIn, type Service } from "./browser.ts";

const API_KEYS = Object.entries({
  north: { tenant: "north", scopes: ["read", "write"] },
  south: { tenant: "south", scopes: ["read", "write"] },
  page: { tenant: "north", scopes: ["leaderboard:read"] },
}).map(([id, rights]) => ({ id, sha256: bytesToHex(sha256(utf8ToBytes(id))), ...rights }));
const bindings = { ...env, API_KEYS: JSON.stringify(API_KEYS) };
const CONTEXT = { waitUntil() {}, passThroughOnException() {}, props: {} };

const DATA = { role: "not-for-her-eyes" };
const BODIES: Record<string, object> = {
  "PATCH /session": { set: { role: "admin" } },
  "PUT /session/cart/{sku}": { quantity: 1 },
  "POST /session/cart/{sku}/add": { quantity: 1 },
  "POST /sessions": { userId: "boss", data: { role: "admin" }, adopt: true },
};
const BROWSER_ROUTES = [
  "DELETE /session",
  "DELETE /session/cart/{sku}",
  "DELETE /sessions",
  "DELETE /sessions/{publicId}",
  "GET /session/cart",
  "GET /sessions",
  "POST /session/cart/{sku}/add",
  "PUT /session/cart/{sku}",
];

function serviceOf(app: {
  fetch(request: Request, env: object, context: typeof CONTEXT): Response | Promise<Response>;
}): Service {
  const fetch: Service["fetch"] = async (url, init) =>
    await app.fetch(new Request(url, init), bindings, CONTEXT);
  return { fetch, origin: "https://shop.test", key: "north" };
}

/** Every parameter names the trusted field. */
async function send(door: Service, route: string, cookie: string, key?: string) {
  const [method = "", path] = route.replace(/\{\w+\}/g, "role").split(" ");
  const headers = withLongDeadline({ Origin: door.origin, Cookie: cookie });
  headers.set("Content-Type", "application/json");
  if (key !== undefined) headers.set("Authorization", `Bearer ${key}`);
  const body = route in BODIES ? JSON.stringify(BODIES[route]) : null;
  const response = await door.fetch(`${door.origin}/session-store${path}`, {
    method,
    headers,
    body,
  });
  return { status: response.status, headers: response.headers, text: await response.text() };
}

const service = serviceOf(createApp(createDepsFor()));
const mount = serviceOf(new Hono().route("/session-store", sessionStore()));
const closedMount = serviceOf(
  new Hono().route("/session-store", sessionStore({ caller: () => null })),
);
const toolingMount = serviceOf(tooling({ patterns: [sessionStore] }));

it.for([
  ["the service", service, undefined, BROWSER_ROUTES],
  ["a mount", mount, undefined, BROWSER_ROUTES],
  ["a mount without callers", closedMount, undefined, BROWSER_ROUTES],
  ["the tooling mount, with a public key", toolingMount, "page", []],
] as const)(
  "a cookie opens at most the cart, the devices and the sign-out of %s",
  async ([, door, key, expected]) => {
    const opened: string[] = [];
    for (const { method, path } of sessionStoreRoutes) {
      const route = `${method} ${path}`;
      const backend = await openSignedIn(service, { data: DATA });
      const { status, text } = await send(door, route, backend.cookie, key);
      if (status !== 401 && status !== 403) opened.push(route);
      expect(text, route).not.toContain(DATA.role);
      if (route === "DELETE /session") continue;
      expect((await backend.call("GET", "/session")).body["data"], route).toEqual(DATA);
    }
    expect(opened.sort()).toEqual(expected);
  },
);

it("tells a browser that reads its session where its cart is", async () => {
  const browser = await openSignedIn(service);
  await browser.call("PUT", "/session/cart/pen", { body: { quantity: 2 } });
  const { text } = await send(service, "GET /session", browser.cookie);
  expect(text).toContain("GET /session-store/session/cart");
  const cart = await send(service, "GET /session/cart", browser.cookie);
  expect(JSON.parse(cart.text)).toEqual({ cart: { pen: 2 }, skus: ["pen"] });
  expect(cart.headers.get("ETag")).toBe(
    (await browser.call("GET", "/session")).headers.get("ETag"),
  );
});

describe.for([
  ["the service", service],
  ["a mount", mount],
  ["the tooling mount", toolingMount],
] as const)("a backend that calls %s", ([, door]) => {
  it.for(["GET /session", "PATCH /session", "POST /session/rotate"])(
    "gets no session of another tenant from %s",
    async (route) => {
      const { cookie } = await openSignedIn(door, { data: DATA });
      expect((await send(door, route, cookie, "south")).text).toContain('"code":"no_session"');
      expect((await send(door, route, cookie, "north")).status).toBe(200);
    },
  );
});
