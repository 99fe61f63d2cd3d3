/** @module Explains why a shard's primary responds but rejects every write. */

import { boundedCache } from "../../shared/kernel/bounded-cache.ts";
import type { UpstreamError } from "../../shared/kernel/errors.ts";
import { explainFailure } from "../../shared/redis/explain-failure.ts";

/** Redis's error codes for a database that still serves reads. */
const WRITE_REJECTIONS: ReadonlySet<string | null> = new Set([
  "READONLY",
  "OOM",
  "MISCONF",
  "NOREPLICAS",
  "NOPERM",
]);

export function explainRejection(error: UpstreamError): string | undefined {
  if (!WRITE_REJECTIONS.has(error.storeCode)) return undefined;
  const advice =
    error.storeCode === "READONLY" ? ' Follow "Promote a replica" in docs/databases.md.' : "";
  return `It rejects writes, because it ${explainFailure(error)}.${advice}`;
}

/** Each shard is logged once every ten seconds, however many writes it rejects. */
const recentlyLogged = /* @__PURE__ */ boundedCache<true>({ entriesMax: 100, ttlMs: 10_000 });

/** Names the shard in the log, which the caller's error does not. */
export function logRejection(shard: string, error: UpstreamError, nowMs: number): void {
  const explanation = explainRejection(error);
  if (explanation === undefined || recentlyLogged.get(shard, nowMs)) return;
  recentlyLogged.set(shard, true, nowMs);
  console.warn(`The primary of the shard "${shard}" has failed a write. ${explanation}`);
}
