/**
 * @module
 * Converts requests between objects, which are convenient for computation, and columns of small integers, which take
 * about 10 bytes per request in JSON.
 */
import type { Requests } from "./schema.ts";

export interface MeasuredRequest {
  /** Milliseconds from the start of the load's first request to the end of this request. */
  readonly endMs: number;
  readonly durationUs: number;
  /** Index into the pattern's operations. */
  readonly operation: number;
  readonly status: number;
  readonly error: string | null;
}

/** Converts requests to columns, sorted by end time. */
export function toColumns(requests: readonly MeasuredRequest[]): Requests {
  const ordered = requests.toSorted((a, b) => a.endMs - b.endMs);
  const outcomes: Requests["outcomes"] = [];
  const outcomeIndexes = new Map<string, number>();
  const columns: Requests = { endStepMs: [], durationUs: [], outcome: [], outcomes };
  let previousEndMs = 0;
  for (const { endMs, durationUs, operation, status, error } of ordered) {
    const kind = `${operation} ${status} ${error}`;
    const index = outcomeIndexes.get(kind) ?? outcomes.push({ operation, status, error }) - 1;
    outcomeIndexes.set(kind, index);
    columns.endStepMs.push(endMs - previousEndMs);
    columns.durationUs.push(durationUs);
    columns.outcome.push(index);
    previousEndMs = endMs;
  }
  return columns;
}

export function fromColumns(columns: Requests): MeasuredRequest[] {
  let endMs = 0;
  return columns.endStepMs.map((stepMs, index) => {
    endMs += stepMs;
    const outcome = columns.outcomes[columns.outcome[index] ?? -1];
    const durationUs = columns.durationUs[index];
    if (!outcome || durationUs === undefined) {
      throw new RangeError(
        `The run file is damaged: its request columns differ in length at ${index}. Use an intact run.json, or run the lab again.`,
      );
    }
    return { endMs, durationUs, ...outcome };
  });
}
