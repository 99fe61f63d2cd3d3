/**
 * @module
 * What one request has been charged under one policy, for the middleware's `settle` and `reset`.
 *
 * A refund belongs to the period or window that was charged. In a later one, it would cancel the usage of other
 * requests. `gcra` and `token-bucket` have no periods, so their refunds always apply.
 */
import type { LimiterContext } from "./context.ts";
import type { Policy } from "./policy.ts";
import { settleUsage } from "./settle-usage.ts";

export interface PolicyCharge {
  readonly policy: Policy;
  readonly key: string;
  units: number;
  /** The part of `units` that was charged to earlier periods, and can no longer be refunded. */
  finalUnits: number;
  /**
   * When the period of the other units ends, by this Worker's clock: the time at which they were sent plus the store's
   * `resetMs`. The two clocks therefore need not agree. Undefined until the store has responded.
   */
  resetAtMs: number | undefined;
}

/** Charges or refunds the difference to `units`. It updates `charge` first, so that a concurrent call builds on it. */
export async function settleCharge(
  context: LimiterContext,
  charge: PolicyCharge,
  units: number,
): Promise<void> {
  const { policy, key } = charge;
  const nowMs = Math.floor(context.attempts.clock());
  const hasPeriods = policy.algorithm !== "gcra" && policy.algorithm !== "token-bucket";
  const endMs = hasPeriods ? charge.resetAtMs : undefined;
  // A sliding window still counts after its end, so it still takes refunds.
  const isSlidingRefund = policy.algorithm === "sliding-window" && units <= charge.units;
  if (endMs !== undefined && nowMs >= endMs && !isSlidingRefund) {
    charge.finalUnits = charge.units;
    charge.resetAtMs = undefined;
  }
  const difference = Math.max(units, charge.finalUnits) - charge.units;
  if (difference === 0) return;
  charge.units += difference;
  const atMs = difference < 0 && endMs !== undefined ? endMs - 1 : undefined;
  const outcome = await settleUsage(context, { policy, key, units: difference, atMs }, null);
  if (outcome.kind === "settled") charge.resetAtMs ??= nowMs + outcome.facts.resetMs;
}

/** Clears the key's current usage, whichever requests caused it. */
export async function clearUsage(context: LimiterContext, charge: PolicyCharge): Promise<void> {
  const { policy, key } = charge;
  charge.units = 0;
  charge.finalUnits = 0;
  // A refund is capped at the key's usage.
  await settleUsage(context, { policy, key, units: -Number.MAX_SAFE_INTEGER }, null);
}
