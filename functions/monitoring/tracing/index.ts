/**
 * @module
 * `edge-kv-patterns/tracing`: named spans in Cloudflare's traces.
 */
import { builtinModule } from "../../../shared/client/platform/builtin-module.ts";
import { tracer } from "../../../shared/kernel/trace-hook.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import { tryImport, WORKERS_MODULE, type WorkersModule } from "../../runtime/wait-until.ts";
import { workersTracer } from "./workers-tracer.ts";

/**
 * Records a span for each library call, middleware check and consumer delivery, with its round trips, result and error
 * code. A span never contains a key, value, name or error message. A method with several steps, such as `kv.lock` or
 * `kv.cached`, has a span for each. The attributes are:
 *
 * - `kv.result`: `ok`; `rejected` for an expected error, such as a missing key or an exceeded limit; `failed`; or
 *   `fail_open` if a limiter let a request through without its store.
 * - `kv.error_code`: the error's code. A delivery whose handler threw has `handler_failed` or `permanent_error`.
 * - `kv.outcome`: whether a failed write took effect.
 * - `kv.trips` and `kv.object_trips`: round trips to Redis or Postgres, and to Durable Objects. They are absent with
 *   `upstashRateLimit`.
 *
 * Cloudflare cuts off a consumer's open spans when its next alarm or message arrives. The newer trace then has a second
 * span, with the full duration in `kv.duration_ms`.
 *
 * Call it once, at the top level of your Worker's entry. It does nothing in a runtime without Cloudflare's tracing API, such
 * as Node.js.
 *
 * @example
 * import { enableTracing } from "edge-kv-patterns/tracing";
 *
 * enableTracing();
 */
export function enableTracing(): void {
  const workers = builtinModule<WorkersModule>(WORKERS_MODULE);
  if (workers !== undefined) install(workers.tracing);
  else void tryImport(WORKERS_MODULE).then((imported) => install(imported?.tracing));
}

/** Older runtimes have only part of the tracing API, or none of it. */
function install(tracing: Tracing | undefined): void {
  if (typeof tracing?.getActiveSpan === "function") Object.assign(tracer, workersTracer(tracing));
  else if ("WebSocketPair" in globalThis) {
    warnOnce(
      "enableTracing() has no effect, because this runtime is too old. Update Wrangler to 4.129.1 or later.",
    );
  }
}
