/**
 * @module
 * Tells the responses and redirects that frameworks throw from real errors. It goes by shape, because the classes
 * belong to a framework, or to another copy of Hono or this package.
 */
import { asRecord } from "../../../shared/kernel/as-record.ts";

/** What a handler threw, and the response that stands for it. */
export interface Thrown {
  readonly kind: "response" | "redirect" | "error";
  readonly error: unknown;
  readonly response: Response;
}

/** The `digest` of the error that `redirect()` throws in Next.js. The URL may contain semicolons. */
const NEXT_REDIRECT = /^NEXT_REDIRECT;\w+;(.*);(\d{3});$/s;

export function describeThrown(error: unknown): Thrown {
  const { getResponse, digest } = asRecord(error);
  const response: unknown = typeof getResponse === "function" ? getResponse.call(error) : error;
  if (response instanceof Response) return { kind: "response", error, response };
  const next = typeof digest === "string" ? NEXT_REDIRECT.exec(digest) : null;
  const { status, location } = next
    ? { location: next[1], status: Number(next[2]) }
    : asRecord(error);
  if (typeof location === "string" && typeof status === "number" && status >= 300 && status < 400) {
    const headers = { location: location.replace(/[^ -~]+/g, encodeURI) };
    return { kind: "redirect", error, response: new Response(null, { status, headers }) };
  }
  return { kind: "error", error, response: new Response(null, { status: 500 }) };
}
