/**
 * @module
 * The exhaustive tests, which `npm test` leaves to `--all`. For each pattern, the default run must keep its routes, its
 * library methods, its lesson, and one history, oracle or simulation.
 */

/** The tag for the exhaustive tests of a file whose other tests run by default. */
export const EXHAUSTIVE_TAG = "exhaustive";

export const EXHAUSTIVE_FILES: readonly string[] = [];
