/**
 * @module
 * Tells the responses and redirects that frameworks throw from real errors. It goes by shape, because the classes
 * belong to a framework, or to another copy of Hono or this package.
 */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import type { RequestOrigin } from "../http/csrf.ts";

/** What a handler threw, and the response that stands for it. */
export interface Thrown {
  readonly kind: "response" | "redirect" | "next-redirect" | "error";
  readonly error: unknown;
  readonly response: Response;
}

/** The `digest` of the error that `redirect()` throws in Next.js. The URL may contain semicolons. */
const NEXT_REDIRECT = /^NEXT_REDIRECT;\w*;(.*);(\d{3});$/s;
/** vinext's has no final semicolon, encodes the URL, and may omit the status. */
const VINEXT_REDIRECT = /^NEXT_REDIRECT;\w*;([^;]*)(?:;(\d{3}))?$/;
const FORM = /^(?:application\/x-www-form-urlencoded|multipart\/form-data)/i;

export function describeThrown(error: unknown, request: RequestOrigin): Thrown {
  const { getResponse, digest } = asRecord(error);
  const response: unknown = typeof getResponse === "function" ? getResponse.call(error) : error;
  if (response instanceof Response) return { kind: "response", error, response };
  const nextRedirect = parseNextRedirect(digest, request);
  const { status, location } = nextRedirect ?? asRecord(error);
  if (typeof location === "string" && typeof status === "number" && status >= 300 && status < 400) {
    const headers = { location: location.replace(/[^ -~]+/g, encodeURI) };
    const kind = nextRedirect ? "next-redirect" : "redirect";
    return { kind, error, response: new Response(null, { status, headers }) };
  }
  return { kind: "error", error, response: new Response(null, { status: 500 }) };
}

function parseNextRedirect(digest: unknown, { method, header }: RequestOrigin) {
  if (typeof digest !== "string") return null;
  const [, url, status = 307] = NEXT_REDIRECT.exec(digest) ?? VINEXT_REDIRECT.exec(digest) ?? [];
  if (url === undefined) return null;
  // Like Next.js, respond to a form with 303. After a 307, the browser would post the password to the new location.
  const isForm = method === "POST" && FORM.test(header("Content-Type") ?? "");
  try {
    const location = digest.endsWith(";") ? url : decodeURIComponent(url);
    return { location, status: isForm ? 303 : Number(status) };
  } catch {
    // vinext also treats a malformed URL as an ordinary error.
    return null;
  }
}
