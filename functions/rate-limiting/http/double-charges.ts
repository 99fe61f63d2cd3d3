/**
 * @module
 * Warns when two middlewares charge one request to the same counter. Hono runs the `use()` of every router under a path, so
 * two routers that each create a limiter for the app's one policy halve it.
 */
import type { Context } from "hono";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";

interface Counter {
  /** The policy's name, for the log. */
  readonly name: string;
  /** Everything that selects the counter, including the caller. */
  readonly id: string;
}

/** Listed under both the context and the request: a middleware may replace the request, and an inner app has its own context. */
const chargedCounters = /* @__PURE__ */ isolateWide(
  "charged-counters@1",
  () => new WeakMap<Context | Request, Set<string>>(),
);

/** Records a middleware's counters, and returns the function to call when it ends, because a test may send a request again. */
export function warnOfDoubleCharges(c: Context, counters: readonly Counter[]): () => void {
  const charged = chargedCounters.get(c) ?? chargedCounters.get(c.req.raw) ?? new Set<string>();
  chargedCounters.set(c, charged).set(c.req.raw, charged);
  const added = counters.filter(({ id }) => !charged.has(id));
  for (const { name, id } of counters) {
    if (charged.has(id))
      warnOnce(
        `Two rate limiters count the same request against "${name}", so callers get only part of that limit. Create the middleware once, and use it in every router.`,
      );
    charged.add(id);
  }
  return () => {
    for (const { id } of added) charged.delete(id);
  };
}
