/** @module What became of the requests that one customer sent at once, and whether that was right. */

/** How many requests a customer sends at once. */
export const REQUESTS = 200;
/** How many of them may pass. */
export const LIMIT = 100;
/** After so long one more may pass: longer than all requests of a flood take. */
const UNIT_MS = 18_000;

export const POLICY = { algorithm: "gcra", limit: LIMIT, windowMs: LIMIT * UNIT_MS } as const;
/** What the policy does, in words. */
export const RULE = `Each customer may send ${LIMIT} requests at once, and then one more every ${UNIT_MS / 1000} seconds.`;

export interface RequestResult {
  readonly atMs: number;
  /** Null: the service did not say. The request may be counted all the same. */
  readonly passed: boolean | null;
}

export interface Flood {
  readonly customer: string;
  readonly startedAtMs: number;
  readonly answers: readonly RequestResult[];
  /** When the next request may pass, as the service says after the last answer. */
  readonly nextAtMs?: number;
  /** What became of the request that was sent at that moment. */
  readonly next?: RequestResult;
}

export function countOf(answers: readonly RequestResult[]) {
  const passed = answers.filter((one) => one.passed === true).length;
  const refused = answers.filter((one) => one.passed === false).length;
  return { passed, refused, unanswered: answers.length - passed - refused };
}

/**
 * - `too_many`: more have passed than the limit allows.
 * - `too_few`: requests were refused although the limit was not reached.
 */
export function verdictOn(flood: Flood): "exact" | "too_many" | "too_few" {
  const { passed, refused, unanswered } = countOf(flood.answers);
  const lastAtMs = flood.answers.at(-1)?.atMs ?? flood.startedAtMs;
  const cameBack = Math.floor((lastAtMs - flood.startedAtMs) / UNIT_MS);
  if (passed > LIMIT + cameBack) return "too_many";
  return refused > 0 && passed + unanswered < LIMIT ? "too_few" : "exact";
}
