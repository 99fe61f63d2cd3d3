/**
 * @module
 * Measures how many seeds of a simulation detect a deliberately planted bug.
 */
import { runSeed } from "./runner/run-seed.ts";

const { SEEDS } = process.env;

/** How many seeds a simulation of the correct code tries. Set `SEEDS` in the environment for more. */
export const RUNS = Number(SEEDS ?? 100);

/** The maximum number of seeds that are tried to detect a planted bug. */
export const SEEDS_MAX = Number(SEEDS ?? 300);

/** These are enough to show a detection rate. Each of the many planted bugs would otherwise cost a whole long run. */
const COUNTED_SEEDS = Math.min(100, SEEDS_MAX);

/**
 * Runs a simulation with a planted bug until a seed detects it, starting with the `known` seed. Returns that seed, or
 * null if none does. If `SEEDS` is set, also prints how many of the first seeds detect the bug.
 */
export async function findDetectingSeed(
  name: string,
  detectsBug: (seed: number) => Promise<boolean>,
  known = 1,
): Promise<number | null> {
  const detects = (seed: number) => runSeed(() => detectsBug(seed));
  if (SEEDS !== undefined) {
    let count = 0;
    for (let seed = 1; seed <= COUNTED_SEEDS; seed += 1) if (await detects(seed)) count += 1;
    console.info(`found by ${count} of ${COUNTED_SEEDS} seeds: ${name}`);
  }
  for (let seed = known; seed <= Math.max(known, SEEDS_MAX); seed += 1)
    if (await detects(seed)) return seed;
  return null;
}
