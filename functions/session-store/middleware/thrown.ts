/**
 * @module
 * Tells the responses, redirects and refusals that frameworks throw from real errors. It goes by shape, because the
 * classes belong to a framework, or to another copy of Hono or this package.
 */
import { asRecord } from "../../../shared/kernel/as-record.ts";

/** What a handler threw, and the response that stands for it. */
export interface Thrown {
  /** Only the framework can turn a `next` or an `error` into its response, of which just the status is known. */
  readonly kind: "response" | "redirect" | "next" | "error";
  readonly error: unknown;
  readonly response: Response;
}

/** The `digest` of what `redirect()`, `notFound()`, `forbidden()` and `unauthorized()` throw in Next.js. */
const NEXT_NAVIGATION = /^NEXT_(?:REDIRECT|NOT_FOUND|HTTP_ERROR_FALLBACK)\b/;

export function describeThrown(error: unknown): Thrown {
  const { getResponse, digest, status, location } = asRecord(error);
  const response: unknown = typeof getResponse === "function" ? getResponse.call(error) : error;
  if (response instanceof Response) return { kind: "response", error, response };
  if (typeof digest === "string" && NEXT_NAVIGATION.test(digest))
    return { kind: "next", error, response: new Response(null) };
  if (typeof location === "string" && typeof status === "number" && status >= 300 && status < 400) {
    const headers = { location: location.replace(/[^ -~]+/g, encodeURI) };
    return { kind: "redirect", error, response: new Response(null, { status, headers }) };
  }
  const meant = intendedStatus(error);
  return {
    kind: "error",
    error,
    response: new Response(null, { status: isClientError(meant) ? meant : 500 }),
  };
}

/**
 * Returns what a route has thrown, if Hono 5 has wrapped it in an `Error` without a message. An app's own error is left
 * alone, because its cause can be another server's response.
 */
export function unwrapThrown(error: unknown): unknown {
  const isWrapper = error instanceof Error && error.constructor === Error && error.message === "";
  return isWrapper && !(error.cause instanceof Error) ? error.cause : error;
}

const isClientError = (status: unknown): status is number =>
  typeof status === "number" && status >= 400 && status < 500;

/** The status that a framework responds with. That of any other error, such as an API client's, is someone else's. */
function intendedStatus(error: unknown): unknown {
  const { status, statusCode, type, init } = asRecord(error);
  // `createError()` in Nuxt
  if (error instanceof Error) return "__h3_error__" in error.constructor ? statusCode : undefined;
  // `data()` in React Router, and `error()` in SvelteKit
  return type === "DataWithResponseInit" ? asRecord(init)["status"] : status;
}
