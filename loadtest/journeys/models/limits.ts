/**
 * @module
 * The requests of the rate-limiting journey and the expected usage after them, computed from the seed alone. The limits
 * refill so slowly that nothing is replenished during a run. Each caller's requests must therefore be allowed up to its
 * limit, and rejected from then on.
 */
import { pickWeighted, uniformRandom, zipf } from "../../protocol/random.ts";

/** The limit of every policy that callers can exhaust. */
export const LIMIT = 20;

export const DAY_MS = 86_400_000;

/**
 * Returns the length of a fixed window that outlasts a run which starts at `nowMs`. Windows are aligned to the Unix
 * epoch, so even the longest ends at some midnight. One that has just begun may not have begun on the target's clock.
 */
export function chooseFixedWindowMs(nowMs: number): number {
  const [skewMs, runMs] = [3_600_000, 2 * DAY_MS];
  const lengths = [31, 30, 29, 28, 27, 26, 25].map((days) => days * DAY_MS);
  return lengths.find((ms) => nowMs % ms >= skewMs && (nowMs % ms) + runMs <= ms) ?? 31 * DAY_MS;
}

/** Number of callers for each kind of check. A few callers send far more requests than their limit. */
export const CALLER_COUNTS = { check: 400, joint: 200, fixed: 200 } as const;

export type CheckKind = keyof typeof CALLER_COUNTS;

/** Salts that make the random choices of one request independent of each other. */
const SALT = { operation: 1, key: 2, looked: 3 } as const;

const drawKey = {
  check: zipf(CALLER_COUNTS.check),
  joint: zipf(CALLER_COUNTS.joint),
  fixed: zipf(CALLER_COUNTS.fixed),
};

const KINDS: readonly CheckKind[] = ["check", "joint", "fixed"];

export interface PlannedRequest {
  /** Index into `shares`: the three kinds of check, followed by a read of the current usage. */
  readonly operation: number;
  /** The kind of check to make, or whose usage to read. */
  readonly kind: CheckKind;
  readonly key: number;
}

/** Returns request number `index` of a run with this seed. */
export function planRequest(
  seed: number,
  index: number,
  shares: readonly number[],
): PlannedRequest {
  const operation = pickWeighted(shares, uniformRandom(seed, index, SALT.operation));
  const readKind =
    KINDS[Math.floor(uniformRandom(seed, index, SALT.looked) * KINDS.length)] ?? "check";
  const kind = KINDS[operation] ?? readKind;
  return { operation, kind, key: drawKey[kind](uniformRandom(seed, index, SALT.key)) };
}

/** Returns each caller's expected usage after these requests. */
export function finalUsage(
  seed: number,
  indexes: readonly number[],
  shares: readonly number[],
): Record<CheckKind, readonly number[]> {
  const usage = {
    check: new Array<number>(CALLER_COUNTS.check).fill(0),
    joint: new Array<number>(CALLER_COUNTS.joint).fill(0),
    fixed: new Array<number>(CALLER_COUNTS.fixed).fill(0),
  };
  for (const index of indexes) {
    const { operation, kind, key } = planRequest(seed, index, shares);
    if (operation >= KINDS.length) continue;
    usage[kind][key] = Math.min(LIMIT, (usage[kind][key] ?? 0) + 1);
  }
  return usage;
}
