/**
 * @module
 * Decides whether a request's reads renew its session. The outermost middleware decides for everything behind it, because
 * it has already read the session when an inner one runs.
 */

import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";

/** Identifies a request. Its headers are the only object that Hono, `withSession` and `withVisitor` all receive. */
type RequestHeaders = Pick<Headers, "get">;

const decisions = /* @__PURE__ */ isolateWide(
  "session-renewals@1",
  () => new WeakMap<RequestHeaders, boolean>(),
);

interface Renewal {
  /** The check's option `renew`. */
  readonly option?: boolean | undefined;
  /** The decision of an outer `session()` in the same Hono app, whose request may have been replaced since. */
  readonly inherited?: boolean | undefined;
}

/**
 * Returns the decision of the middleware that is serving the request, or else the option.
 *
 * @throws TypeError if they disagree
 */
export function shouldRenew(headers: RequestHeaders, { option, inherited }: Renewal = {}): boolean {
  const renew = inherited ?? decisions.get(headers) ?? option ?? true;
  if (option === undefined || option === renew) return renew;
  throw reportMistake(
    new TypeError(
      `\`renew: ${option}\` cannot apply, because an outer session() or withSession has already read the session. Set the option there, or register this route before it.`,
    ),
  );
}

/** Runs a middleware. If it is the outermost one, its option applies to the request until `serve` ends. */
export async function withRenewal<Result>(
  headers: RequestHeaders,
  renewal: Renewal,
  serve: (renew: boolean) => Promise<Result>,
): Promise<Result> {
  const renew = shouldRenew(headers, renewal);
  if (decisions.has(headers)) return await serve(renew);
  decisions.set(headers, renew);
  try {
    return await serve(renew);
  } finally {
    decisions.delete(headers);
  }
}
