import { TIERS } from "../protocol/tiers.ts";
import type { Load, MeasuredPattern, Session } from "../run-file/schema.ts";
import { callersText, percent, whole } from "./format.ts";

/** The number of identical errors in one load, across all repeats. */
export interface ErrorCount {
  /** Description of the load, such as `1,000 requests, 1 caller`. */
  readonly load: string;
  readonly operation: string;
  readonly code: string;
  readonly status: number;
  readonly count: number;
}

/** Counts a pattern's errors, most frequent first. */
export function countErrors(
  { operations }: MeasuredPattern,
  sessions: readonly Session[],
): ErrorCount[] {
  const counts = new Map<string, ErrorCount>();
  for (const load of sessions.flatMap((session) => session.loads)) {
    const { outcome, outcomes } = load.requests;
    const times = outcomes.map(() => 0);
    for (const index of outcome) times[index] = (times[index] ?? 0) + 1;
    for (const [index, { operation, status, error: code }] of outcomes.entries()) {
      const count = times[index] ?? 0;
      if (code === null || count === 0) continue;
      const error = {
        load: describeLoad(load),
        operation: operations[operation]?.label ?? "",
        code,
        status,
      };
      const name = JSON.stringify(error);
      counts.set(name, { ...error, count: count + (counts.get(name)?.count ?? 0) });
    }
  }
  return [...counts.values()].toSorted((a, b) => b.count - a.count);
}

function describeLoad({ tier, part, callers }: Load): string {
  const by = callersText(callers);
  if (part !== null) return `${percent(part)} of capacity`;
  const requests = TIERS.find(({ id }) => id === tier)?.requests;
  return requests === undefined ? by : `${whole(requests)} requests, ${by}`;
}
