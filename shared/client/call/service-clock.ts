/**
 * @module
 * Estimates the service's clock, by which a write expires in transit (`functions/http/request/sent-at.ts`).
 *
 * The estimate is the device's own clock until a write's response contradicts it, so a slow response cannot spoil a clock that is
 * right. A correction never puts it ahead of the service's, which would let a write outlive its call.
 */
import { boundedCache } from "../../kernel/bounded-cache.ts";
import { wallClock } from "../platform/platform.ts";
import type { ApiResult } from "./response.ts";

/** The service's machines differ slightly. A store's margin for a write's expiry covers this much. */
const NOISE_MS = 50;
const SERVICES_MAX = 100;

/** How far each service's clock is ahead of the device's, by its URL. */
const offsets = /* @__PURE__ */ boundedCache<number>({
  entriesMax: SERVICES_MAX,
  ttlMs: Number.POSITIVE_INFINITY,
});

export function serviceTimeMs(url: string): number {
  return Math.floor(wallClock() + (offsets.get(url, 0) ?? 0));
}

/** @param sentAtMs when the request was sent, by the device's wall clock */
export function learnServiceTime(url: string, sentAtMs: number, result: ApiResult): void {
  // A gateway may hide the header, but not the body of a rejection.
  const timeMs = Number(result.response?.headers.get("Kv-Time") ?? result.error?.checkedAt);
  if (!(timeMs > 0)) return;
  const offsetMs = offsets.get(url, 0) ?? 0;
  // The service read its clock at some time between the request and the response.
  const [minMs, maxMs] = [timeMs - wallClock(), timeMs - sentAtMs];
  if (offsetMs < minMs || offsetMs > maxMs + NOISE_MS) offsets.set(url, minMs, 0);
}
