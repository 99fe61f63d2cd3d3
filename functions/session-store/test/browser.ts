/**
 * @module
 * A simple browser for tests: it keeps the session cookie, and sends an `Origin` header.
 */

import { checkDeclared } from "../../http/test/check-declared.ts";
import { withLongDeadline } from "../../http/test/long-deadline.ts";
import { sessionStoreRoutes } from "../http/routes.ts";

export interface Service {
  readonly fetch: (url: string, init: RequestInit) => Promise<Response>;
  readonly origin: string;
  readonly key: string;
}

export interface CallOptions {
  /** A string is sent as it is, anything else as JSON. */
  readonly body?: unknown;
  /** An empty value removes the header. */
  readonly headers?: Readonly<Record<string, string>>;
}

export interface TestResponse {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
  readonly headers: Headers;
}

export interface Browser {
  /** `name=value`, or empty. */
  cookie: string;
  /** Sends a request, and checks that the endpoint declares its response. */
  call(method: string, path: string, options?: CallOptions): Promise<TestResponse>;
  /** Creates a session as a backend does, and stores its cookie. */
  signIn(userId: string, more?: object, headers?: Record<string, string>): Promise<TestResponse>;
}

/** A browser reaches these through its backend, which adds the API key. */
const BACKEND_ROUTES = new Set(["GET /session", "PATCH /session", "POST /session/rotate"]);

export function openBrowser({ fetch, origin, key }: Service): Browser {
  const browser: Browser = {
    cookie: "",
    async call(method, path, { body, headers: own = {} } = {}) {
      const headers = withLongDeadline({ Origin: origin, Cookie: browser.cookie });
      if (BACKEND_ROUTES.has(`${method} ${path}`)) headers.set("Authorization", `Bearer ${key}`);
      if (body !== undefined) headers.set("Content-Type", "application/json");
      for (const [name, value] of Object.entries(own)) headers.set(name, value);
      for (const [name, value] of [...headers]) if (value === "") headers.delete(name);
      const reply = await fetch(`${origin}/session-store${path}`, {
        method,
        headers,
        ...(body === undefined
          ? {}
          : { body: typeof body === "string" ? body : JSON.stringify(body) }),
      });
      const text = await reply.text();
      const reported: unknown = text === "" ? null : JSON.parse(text);
      const { status } = reply;
      checkDeclared(sessionStoreRoutes, { method, path, status, body: reported });
      checkOutcome(method, status, reported);
      const [cookie] = reply.headers.getSetCookie();
      if (cookie !== undefined) browser.cookie = keptOf(cookie);
      return { status: reply.status, body: Object(reported), headers: reply.headers };
    },
    signIn: (userId, more = {}, headers = {}) =>
      browser.call("POST", "/sessions", {
        body: { userId, ...more },
        headers: { Authorization: `Bearer ${key}`, Origin: "", Cookie: "", ...headers },
      }),
  };
  return browser;
}

/** An id that no other test uses. */
export const newUser = () => `user-${crypto.randomUUID()}`;

/** Opens a browser, and signs it in with a new session. */
export async function openSignedIn(
  service: Service,
  more: object = {},
  userId = newUser(),
): Promise<Browser> {
  const browser = openBrowser(service);
  const { status } = await browser.signIn(userId, more);
  if (status !== 201) throw new Error(`the sign-in was answered with ${status}`);
  return browser;
}

/** Throws if a failed write has no `outcome`. */
function checkOutcome(method: string, status: number, reported: unknown): void {
  const needsIt = [409, 412, 421, 423].includes(status) || status >= 500;
  if (method === "GET" || !needsIt || Object(reported).outcome !== undefined) return;
  throw new Error(`${method} was answered ${status} without an outcome`);
}

/** The cookie of a `Set-Cookie` header; empty if the header deletes it. */
function keptOf(setCookie: string): string {
  const [pair = ""] = setCookie.split(";");
  return setCookie.includes("Max-Age=0;") ? "" : pair;
}
