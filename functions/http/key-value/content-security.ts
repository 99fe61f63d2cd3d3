/**
 * @module
 * Keeps stored bytes from running in the origin that serves them. Whoever writes a value also chooses its
 * `Content-Type`, and programs get both back unchanged, so other headers instruct browsers not to run it. Every
 * response also has `X-Content-Type-Options: nosniff` (`request-middleware.ts`).
 */
import type { Call } from "../endpoint.ts";
import { badHeader } from "../problems/common-problems.ts";
import type { Refusal } from "../problems/problem.ts";
import type { ReplyHeaders } from "../reply.ts";

/** Types that browsers display without running anything. No other parameters: of `text/plain;a=b,text/html` they use the last type. */
const PASSIVE_TYPE =
  /^(?:text\/plain|application\/json|image\/(?:avif|gif|jpeg|png|webp))(?:; ?charset=[\w-]+)?$/i;

const SANDBOXED = {
  "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'; sandbox",
  // A cached response to `fetch` must not satisfy a `<script>`.
  Vary: "Sec-Fetch-Dest",
};

/** The sandbox alone is not enough: an app that mounts the routes may replace the policy with its own. */
const DOWNLOADED = { ...SANDBOXED, "Content-Disposition": "attachment" };

/** Headers with which a value cannot become a page of the origin. They do not affect `fetch`, `<img>` or `<video>`. */
export function inertHeaders(contentType: string): ReplyHeaders {
  return PASSIVE_TYPE.test(contentType) ? SANDBOXED : DOWNLOADED;
}

/** Fetch standard, "script-like" destinations; and XSLT, whose output is a page. */
const RUNS = /^(?:script|xslt|\w*worker|\w*worklet)$/;

/** No response header stops a script that has a JavaScript type, so the request for one is rejected. Null for any other. */
export function rejectScriptLoad(call: Call): Refusal | null {
  if (!call.spec.returnsStoredType) return null;
  // Older browsers send only the second one.
  const name = ["Sec-Fetch-Dest", "Service-Worker"].find((one) =>
    RUNS.test(call.header(one) ?? ""),
  );
  if (name === undefined) return null;
  const message =
    "requests executable code. Stored values are served as data only: read them with fetch";
  return badHeader({ at: `header.${name}`, message });
}
