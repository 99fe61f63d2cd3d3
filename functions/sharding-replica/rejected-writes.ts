/** @module Explains why a shard's primary responds but rejects every write. */

import { boundedCache } from "../../shared/kernel/bounded-cache.ts";
import type { UpstreamError } from "../../shared/kernel/errors.ts";

/** Keyed by Redis's error code. */
const REASONS: ReadonlyMap<string | null, string> = new Map([
  ["READONLY", 'it is a replica. Follow "Promote a replica" in docs/recovery.md'],
  ["OOM", "it is full"],
  ["MISCONF", "it cannot write to its disk"],
  ["NOREPLICAS", "it has fewer replicas than min-replicas-to-write"],
  ["NOPERM", "its token is read-only"],
]);

export function explainRejection({ storeCode }: UpstreamError): string | undefined {
  const reason = REASONS.get(storeCode);
  return reason && `It rejects writes, because ${reason}.`;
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
