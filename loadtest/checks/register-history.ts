/**
 * @module
 * Checks that the history of a load is linearizable, for patterns whose versions cannot be compared. Each write of a
 * key has a unique token, and `shared/histories/register-check.ts` checks the tokens.
 *
 * 1. Times are whole milliseconds on one clock, rounded down. Request A precedes request B only if A ended in an
 *    earlier millisecond than B started. Rounding can therefore hide a violation, but never causes a false one.
 * 2. A failed request may or may not have written. Unless its attempted write is known, a token that matches no known
 *    write is attributed to it, and may have taken effect at any time.
 */
import {
  checkRegister,
  type RegisterCheckResult,
  type RegisterOperation,
} from "../../shared/histories/register-check.ts";
import { timelinePage } from "../../shared/histories/timeline.ts";
import type { Finding, Observation, ObservedInterval } from "../protocol/k6-output.ts";

export interface RegisterResult {
  readonly finding: Finding;
  /** The violation as an HTML page. */
  readonly page: string | null;
}

/**
 * Returns `null` if there was nothing to check.
 *
 * @param areWritesComplete whether every request of the load succeeded or is in `attempted`
 * @param attempted writes that may have taken effect at any time after they started
 */
export function checkRegisters(
  observed: readonly ObservedInterval[],
  areWritesComplete: boolean,
  attempted: readonly ObservedInterval[] = [],
): RegisterResult | null {
  const knownOperations = observed.flatMap(toOperations);
  if (knownOperations.length === 0) return null;
  const operations = areWritesComplete
    ? [
        ...knownOperations,
        ...attempted.flatMap(toOperations).map((write) => ({ ...write, ended: null })),
      ]
    : [...knownOperations, ...inferLostWrites(knownOperations)];
  const verdict = checkRegister(operations);
  const violations = verdict.kind === "violation" ? [`key ${verdict.key}: ${verdict.reason}`] : [];
  return {
    finding: {
      name: "all requests together are linearizable",
      checked: knownOperations.length,
      violations,
    },
    page: renderTimeline(verdict, operations),
  };
}

function toOperations({ startMs, endMs, history, request }: ObservedInterval): RegisterOperation[] {
  return history.map((observation) => ({
    client: request === undefined ? phaseName(observation) : `request ${request}`,
    key: observation.key,
    call:
      observation.kind === "write"
        ? { kind: "write", value: String(observation.token) }
        : { kind: "read" },
    startedAt: startMs,
    ended: { at: endMs, answer: readValue(observation) },
  }));
}

const phaseName = ({ kind }: Observation): string => (kind === "write" ? "setup" : "verification");

/** Token 0 stands for a key without a value. */
const readValue = ({ kind, token }: Observation): string | null =>
  kind === "write" || token === 0 ? null : String(token);

/**
 * Infers a write for each token that was read but matches no known write. The inferred write starts no later than any
 * other request, and never ends.
 */
function inferLostWrites(
  knownOperations: readonly RegisterOperation[],
): readonly RegisterOperation[] {
  const name = (key: string, value: string) => `${key} ${value}`;
  const written = new Set(
    knownOperations.flatMap(({ key, call }) =>
      call.kind === "write" ? [name(key, call.value)] : [],
    ),
  );
  const startedAt = knownOperations.reduce(
    (first, operation) => Math.min(first, operation.startedAt),
    Number.POSITIVE_INFINITY,
  );
  return knownOperations.flatMap(({ key, call, ended }): RegisterOperation[] => {
    const value = ended?.answer ?? null;
    if (call.kind === "write" || value === null || written.has(name(key, value))) return [];
    written.add(name(key, value));
    const write = { kind: "write", value } as const;
    return [{ client: "a failed request", key, call: write, startedAt, ended: null }];
  });
}

const renderTimeline = (
  verdict: RegisterCheckResult,
  operations: readonly RegisterOperation[],
): string | null =>
  verdict.kind === "linearizable"
    ? null
    : timelinePage(verdict, operations, {
        call: (call) => (call.kind === "write" ? `write ${call.value}` : "read"),
        answer: (valueRead, call) => {
          if (call.kind === "write") return "done";
          return valueRead === null ? "found no value" : `found ${valueRead}`;
        },
        unit: "ms",
      });
