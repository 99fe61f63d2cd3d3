/**
 * @module
 * The requests of the rate-limiting journey and the expected usage after them, computed from the seed alone. The limits
 * refill so slowly that nothing is replenished during a run. Each caller's requests must therefore be allowed up to its
 * limit, and rejected from then on.
 */
import { pick, unit, zipf } from "../../protocol/random.ts";

/** The limit of every policy that callers can exhaust. */
export const LIMIT = 20;

/** Number of callers for each kind of check. A few callers send far more requests than their limit. */
export const KEYS = { check: 400, joint: 200, fixed: 200 } as const;

export type CheckKind = keyof typeof KEYS;

/** Salts that make the random choices of one request independent of each other. */
const SALT = { operation: 1, key: 2, looked: 3 } as const;

const drawKey = { check: zipf(KEYS.check), joint: zipf(KEYS.joint), fixed: zipf(KEYS.fixed) };

const KINDS: readonly CheckKind[] = ["check", "joint", "fixed"];

export interface Step {
  /** Index into `shares`: the three kinds of check, followed by a read of the current usage. */
  readonly operation: number;
  /** The kind of check to make, or whose usage to read. */
  readonly kind: CheckKind;
  readonly key: number;
}

/** Returns request number `index` of a run with this seed. */
export function step(seed: number, index: number, shares: readonly number[]): Step {
  const operation = pick(shares, unit(seed, index, SALT.operation));
  const readKind = KINDS[Math.floor(unit(seed, index, SALT.looked) * KINDS.length)] ?? "check";
  const kind = KINDS[operation] ?? readKind;
  return { operation, kind, key: drawKey[kind](unit(seed, index, SALT.key)) };
}

/** Returns each caller's expected usage after these requests. */
export function finalUsage(
  seed: number,
  indexes: readonly number[],
  shares: readonly number[],
): Record<CheckKind, readonly number[]> {
  const use = {
    check: new Array<number>(KEYS.check).fill(0),
    joint: new Array<number>(KEYS.joint).fill(0),
    fixed: new Array<number>(KEYS.fixed).fill(0),
  };
  for (const index of indexes) {
    const { operation, kind, key } = step(seed, index, shares);
    if (operation >= KINDS.length) continue;
    use[kind][key] = Math.min(LIMIT, (use[kind][key] ?? 0) + 1);
  }
  return use;
}
