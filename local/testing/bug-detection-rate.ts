/**
 * @module
 * Measures how many seeds of a simulation detect a deliberately planted bug.
 */
import { runSeed } from "./run-seed.ts";

const { SEEDS } = process.env;

/** How many seeds a simulation of the correct code tries. Set `SEEDS` in the environment for more. */
export const RUNS = Number(SEEDS ?? 100);

/** The maximum number of seeds that are tried to detect a planted bug. */
export const SEEDS_MAX = Number(SEEDS ?? 300);

export interface DetectingSeeds {
  /** The first seed that detects the bug, or null if none does. */
  readonly first: number | null;
  readonly count: number;
}

/**
 * Runs a simulation with a planted bug until a seed detects it, starting with the `known` seed. If `SEEDS` is set, runs
 * all seeds and prints how many detect the bug.
 */
export async function findDetectingSeeds(
  name: string,
  detectsBug: (seed: number) => Promise<boolean>,
  known = 1,
): Promise<DetectingSeeds> {
  const isCounted = SEEDS !== undefined;
  const [from, to] = isCounted ? [1, SEEDS_MAX] : [known, Math.max(known, SEEDS_MAX)];
  let first: number | null = null;
  let count = 0;
  for (let seed = from; seed <= to && (isCounted || first === null); seed += 1) {
    if (!(await runSeed(() => detectsBug(seed)))) continue;
    first ??= seed;
    count += 1;
  }
  if (isCounted) {
    console.info(`found by ${count} of ${SEEDS_MAX} seeds, first ${first}: ${name}`);
  }
  return { first, count };
}
