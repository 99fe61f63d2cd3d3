/** @module Runs a test's own Workers in Miniflare. */
import {
  convertV4MiniflareOptions,
  Miniflare,
  type V4SharedOptions,
  type V4WorkerOptions,
} from "miniflare";

/** The date in `wrangler.toml`. A test that depends on a particular date sets its own. */
export const COMPATIBILITY_DATE = "2026-12-01";

/** Options for `startMiniflare` that discard the Workers' logs. */
export const QUIET = { handleStructuredLogs: () => {} };

/** Returns the base options of a Worker whose code is one ES module. */
export function moduleWorker(code: string) {
  return {
    name: "app",
    modules: [{ type: "ESModule" as const, path: "index.js", contents: code }],
    compatibilityDate: COMPATIBILITY_DATE,
  };
}

/** Starts the Workers on a free port, without downloading `request.cf`. The caller must call `dispose()`. */
export function startMiniflare(workers: V4WorkerOptions[], options?: V4SharedOptions): Miniflare {
  return new Miniflare(
    convertV4MiniflareOptions({ port: 0, cf: false, logRequests: false, ...options, workers }),
  );
}
