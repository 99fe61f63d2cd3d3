/**
 * @module
 * Reads and writes the session cookie through a framework's cookie store, which belongs to one request.
 */
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";
import { type CookieContext, cookieValues, decodeForwarded, isCookieShaped } from "../cookie.ts";

/** A framework's cookies for the current request, such as `event.cookies` in SvelteKit or `await cookies()` in Next.js. */
export interface CookieStore {
  /** Returns the cookie's value, as a string or as `{ value }`, or `undefined` if there is no such cookie. */
  get(name: string): string | { readonly value: string } | undefined;
  /** Adds the cookie to the response. Its result is ignored, and is not awaited. */
  set(name: string, value: string, attributes: CookieAttributes): unknown;
}

export interface CookieAttributes {
  /** In seconds. Zero deletes the cookie. Absent if it ends with the browser. */
  maxAge?: number;
  domain?: string;
  path: string;
  httpOnly: boolean;
  secure: boolean;
  sameSite: "lax";
}

export function assertCookieStore(store: CookieStore | undefined): void {
  if (typeof store?.get === "function" && typeof store.set === "function") return;
  throw reportMistake(
    new TypeError(
      "`cookies` must have the methods get and set. Pass event.cookies in SvelteKit, or `await cookies()` in Next.js.",
    ),
  );
}

export function readFromStore(store: CookieStore | undefined, name: string): string {
  const cookie = store?.get(name);
  return typeof cookie === "string" ? cookie : (cookie?.value ?? "");
}

/** @param header a `Set-Cookie` header from `setCookie` */
export function writeToStore(store: CookieStore, header: string): void {
  const { name, value, domain } = parseSetCookie(header);
  const maxAge = /; Max-Age=(\d+)/.exec(header)?.[1];
  store.set(name, value, {
    ...(maxAge === undefined ? {} : { maxAge: Number(maxAge) }),
    ...(domain === undefined ? {} : { domain }),
    path: "/",
    httpOnly: true,
    secure: header.includes("; Secure"),
    sameSite: "lax",
  });
}

export function parseSetCookie(header: string): {
  name: string;
  value: string;
  domain: string | undefined;
} {
  const [, name = "", value = ""] = /^([^=]*)=([^;]*)/.exec(header) ?? [];
  return { name, value, domain: /; Domain=([^;]+)/i.exec(header)?.[1] };
}

/**
 * Returns the `Cookie` header with the store's value for one cookie, which may have been set during this request.
 *
 * A store picks one of several cookies, may accept a name that only resembles ours, and parses leniently. Another
 * subdomain can plant such cookies, and a visitor could write hers so that only the store finds it. So whatever came in
 * the header is left to the stricter rules of `cookie.ts`.
 */
export function withStoredCookie(
  header: string,
  { name, value }: { readonly name: CookieContext["name"]; readonly value: string },
): string {
  const stored = decodeForwarded(value);
  if (!isCookieShaped(stored) || decodeForwarded(decodeForwarded(header)).includes(stored))
    return header;
  const pairs = header.split(";");
  const others = pairs.filter((pair) => pair.split("=")[0]?.trim() !== name);
  const count = pairs.length - others.length;
  if (count > 1 || count !== cookieValues(header, name).length) return header;
  return [...others, `${name}=${stored}`].join(";");
}
