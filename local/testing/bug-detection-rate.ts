/**
 * @module
 * Measures how many seeds of a simulation find a bug that was planted on purpose.
 */

const { SEEDS } = process.env;

/** How many seeds a simulation of the correct code tries. Set `SEEDS` in the environment for more. */
export const RUNS = Number(SEEDS ?? 100);

/** How many are tried to find a planted bug. */
export const SEEDS_MAX = Number(SEEDS ?? 300);

// A simulation throws many errors whose stacks nobody reads. Recording them would take a sixth of the time.
if (SEEDS !== undefined) Error.stackTraceLimit = 0;

export interface FindingSeeds {
  /** Null when none of them finds it. */
  readonly first: number | null;
  readonly count: number;
}

/**
 * Runs a simulation with a planted bug until a seed finds it, beginning with one that is known to. When `SEEDS` is set, all
 * seeds run, and a line says how many of them find it.
 */
export async function findingSeeds(
  name: string,
  shows: (seed: number) => Promise<boolean>,
  known = 1,
): Promise<FindingSeeds> {
  const isCounted = SEEDS !== undefined;
  const [from, to] = isCounted ? [1, SEEDS_MAX] : [known, Math.max(known, SEEDS_MAX)];
  let first: number | null = null;
  let count = 0;
  for (let seed = from; seed <= to && (isCounted || first === null); seed += 1) {
    if (!(await shows(seed))) continue;
    first ??= seed;
    count += 1;
  }
  if (isCounted) {
    console.info(`found by ${count} of ${SEEDS_MAX} seeds, first ${first}: ${name}`);
  }
  return { first, count };
}
