/**
 * @module
 * Prevents stored values from executing in the origin that serves them. The writer of a value chooses its
 * `Content-Type`, and clients must get both back unchanged, so other headers instruct browsers not to execute the
 * value. Every response also has `X-Content-Type-Options: nosniff` (`request-middleware.ts`).
 */
import type { Call } from "../endpoint.ts";
import { badHeader } from "../problems/common-problems.ts";
import type { ErrorReply } from "../problems/problem.ts";
import type { ReplyHeaders } from "../reply.ts";

/**
 * Content types that browsers display without executing anything. Only the `charset` parameter is allowed, because
 * browsers treat `text/plain;a=b,text/html` as the last type in the list.
 */
const PASSIVE_TYPE =
  /^(?:text\/plain|application\/json|image\/(?:avif|gif|jpeg|png|webp))(?:; ?charset=[\w-]+)?$/i;

const SANDBOX_HEADERS = {
  "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'; sandbox",
  // A cached response to `fetch` must not satisfy a `<script>`.
  Vary: "Sec-Fetch-Dest",
};

/**
 * Also forces a download. The sandbox alone is not enough, because an app that mounts the routes may replace the
 * Content-Security-Policy with its own.
 */
const DOWNLOAD_HEADERS = { ...SANDBOX_HEADERS, "Content-Disposition": "attachment" };

/**
 * Returns headers that stop a value from being rendered as a page of this origin. They do not affect `fetch`, `<img>`
 * or `<video>`.
 */
export function inertHeaders(contentType: string): ReplyHeaders {
  return PASSIVE_TYPE.test(contentType) ? SANDBOX_HEADERS : DOWNLOAD_HEADERS;
}

/**
 * Matches the request destinations that execute code: the Fetch standard's "script-like" ones, and XSLT, whose output
 * is a page.
 */
const EXECUTABLE_DESTINATION = /^(?:script|xslt|\w*worker|\w*worklet)$/;

/**
 * Rejects a request that would load a stored value as a script, because no response header stops a script with a
 * JavaScript content type. Returns null for any other request.
 */
export function rejectScriptLoad(call: Call): ErrorReply | null {
  if (!call.spec.returnsStoredType) return null;
  // Older browsers send only `Service-Worker`.
  const name = ["Sec-Fetch-Dest", "Service-Worker"].find((header) =>
    EXECUTABLE_DESTINATION.test(call.header(header) ?? ""),
  );
  if (name === undefined) return null;
  const message =
    "requests executable code. Stored values are served as data only: read them with fetch";
  return badHeader({ at: `header.${name}`, message });
}
