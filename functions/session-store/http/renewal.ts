/**
 * @module
 * Decides whether a request's reads renew its session. The outermost middleware decides for everything behind it, because
 * it has already read the session when an inner one runs.
 */
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";

/** Identifies a request. Its headers are the only object that Hono, `withSession` and `withVisitor` all receive. */
type RequestHeaders = Pick<Headers, "get">;

const decisions = /* @__PURE__ */ isolateWide(
  "session-renewals@1",
  () => new WeakMap<RequestHeaders, boolean>(),
);

/** Returns the decision of the middleware that is serving the request, or else the `renew` option. */
export function shouldRenew(headers: RequestHeaders, option?: unknown): boolean {
  const renew = decisions.get(headers) ?? option !== false;
  if (option !== undefined && option !== renew) {
    const reason =
      typeof option === "boolean"
        ? "an outer session() or withSession() decides for the whole request. Set it there, or register this route before it"
        : "it must be true or false";
    warnOnce(`session-store: the option \`renew\` is ignored, because ${reason}.`);
  }
  return renew;
}

/** Runs a middleware. If it is the outermost one, its option applies to the request until `serve` ends. */
export async function withRenewal<Result>(
  headers: RequestHeaders,
  option: boolean | undefined,
  serve: (renew: boolean) => Promise<Result>,
): Promise<Result> {
  const renew = shouldRenew(headers, option);
  if (decisions.has(headers)) return await serve(renew);
  decisions.set(headers, renew);
  try {
    return await serve(renew);
  } finally {
    decisions.delete(headers);
  }
}
