/**
 * @module
 * Recognizes the responses that Cloudflare's edge sends in place of the Worker's, and tells our cookie from its own.
 *
 * k6 also runs this file, so it must import only types, and spell header names as Go does.
 */

export interface EdgeResponse {
  readonly status: number;
  /** The body, if it was read. */
  readonly text?: string;
  header(name: string): string | null;
}

/** Why the edge lets no request through. Retrying does not help. */
export type Refusal = "access" | "challenge" | "daily_limit";

/** Cloudflare has problem documents too, but theirs have no `code`. */
const isOurs = ({ header, text = "" }: EdgeResponse): boolean =>
  header("Kv-Request-Id") !== null ||
  (/problem\+json/.test(header("Content-Type") ?? "") && /"code":\s*"/.test(text));

/**
 * Whether the edge lost the request or its response, so that a write may or may not have been applied. A 500 does not
 * count, because that is how a Worker that throws responds.
 */
export function isErrorPage(response: EdgeResponse): boolean {
  const { status } = response;
  const isGatewayError = status === 502 || (status >= 520 && status <= 530);
  return isGatewayError && !isOurs(response) && findRefusal(response) === null;
}

export function findRefusal(response: EdgeResponse): Refusal | null {
  if (isOurs(response)) return null;
  const { status, header, text = "" } = response;
  if (header("Cf-Mitigated") !== null) return "challenge";
  // The error comes as a web page, as plain text or as JSON.
  if (status >= 400 && /error(?:[ _-]?code)?\W+1027\b/i.test(text.replace(/<[^<>]*>|&nbsp;/g, " ")))
    return "daily_limit";
  const isSignIn = (header("Location") ?? "").includes("/cdn-cgi/access/");
  return isSignIn || header("Cf-Access-Domain") !== null ? "access" : null;
}

/**
 * Returns the session cookie as `name=value`, or null if the response does not set it. Access and Bot Fight Mode add
 * cookies of their own. A response may also clear the cookie under another of its names, so one with a value wins.
 *
 * @param setCookie all `Set-Cookie` headers, joined with commas
 */
export function findSessionCookie(setCookie: string | null): string | null {
  const ours = (setCookie ?? "")
    .split(",")
    .flatMap((part) => /^\s*((?:__Host-|__Secure-|domain-)?sid=[^;]*)/.exec(part)?.[1] ?? []);
  return ours.find((cookie) => !cookie.endsWith("=")) ?? ours[0] ?? null;
}
