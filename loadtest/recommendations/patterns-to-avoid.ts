/**
 * @module
 * Lists the patterns that failed in this run, and the loads at which a pattern missed the limit or degraded.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { type CapacityResult, ERROR_RATE_MAX } from "../statistics/capacity.ts";
import {
  formatInteger,
  limitText,
  percent,
  percentText,
  quantileText,
  rateText,
  timeText,
} from "../statistics/format.ts";
import type { PatternResult, Results } from "../statistics/results.ts";
import type { Conclusions } from "./conclusions.ts";

/** Number of error codes to list, most frequent first. */
const LISTED_CODES_MAX = 3;

export interface PatternToAvoid {
  readonly pattern: PatternId;
  /**
   * A condition such as `above 1,200/s in this test` or `with 16 or more callers`. Empty if the problem occurs at any
   * load.
   */
  readonly when: string;
  /** What happens under that condition, such as `errors 40%, P99 2.1 s`. */
  readonly reason: string;
  /** Whether the pattern behaved incorrectly, in which case it is not recommended at all. */
  readonly isFailed: boolean;
}

type Limit = Results["limit"];
type Reason = Pick<PatternToAvoid, "when" | "reason">;

/** Returns the patterns to avoid, with failed patterns first. */
export function patternsToAvoid(
  { patterns, limit }: Results,
  { degradations, isTrustworthy }: Conclusions,
): PatternToAvoid[] {
  const failed = patterns.filter(({ failures }) => failures.length > 0);
  const passed = patterns.filter(({ failures }) => failures.length === 0);
  return [
    ...failed.map((result) => ({
      pattern: result.pattern.id,
      isFailed: true,
      when: describeFailingLoad(result),
      reason: failureText(result),
    })),
    ...passed.flatMap(({ pattern: { id }, capacity, overload: held }) => {
      const overload = isTrustworthy ? findOverloadReasons(capacity, limit) : [];
      // Errors already explain a loss of throughput.
      const degraded = degradations.filter(
        ({ pattern, cause }) => pattern === id && (cause !== "callers" || overload.length === 0),
      );
      return [...findHeldLoadReasons(held), ...overload, ...degraded].map(({ when, reason }) => ({
        pattern: id,
        isFailed: false,
        when,
        reason,
      }));
    }),
  ];
}

/** Summarizes the failures of all repeats. Each repeat's own messages contain only that repeat's counts. */
function failureText(result: PatternResult): string {
  const { answers, wrongAnswers, checked, violations, errors, failures } = result;
  const codes = [...new Set(errors.map(({ code }) => code))].slice(0, LISTED_CODES_MAX).join(", ");
  const parts = [
    ...(wrongAnswers === 0
      ? []
      : [`${percentText(wrongAnswers / answers)} of the requests failed (${codes})`]),
    ...(violations === 0
      ? []
      : [`${formatInteger(violations)} of ${formatInteger(checked)} data checks failed`]),
  ];
  return parts.length === 0 ? failures.join("; ") : parts.join("; ");
}

/** Describes the load at which the pattern starts to fail. Returns an empty string if it fails at any load. */
function describeFailingLoad({ capacity, violations }: PatternResult): string {
  const levels = capacity?.levels ?? [];
  const first = levels.findIndex(({ errorRate }) => errorRate > 0);
  const callers = levels[first]?.callers;
  return violations > 0 || first < 1 || callers === undefined
    ? ""
    : `with ${callers} or more callers`;
}

function findHeldLoadReasons(held: PatternResult["overload"]): Reason[] {
  if (held === null) return [];
  const { callers, seconds, failedShare, errorCodes, hasRecovered, isMachineBusy } = held;
  const codes = errorCodes.slice(0, LISTED_CODES_MAX).join(", ");
  const problems = [
    failedShare > ERROR_RATE_MAX && `${percent(failedShare, 1)} of the requests failed (${codes})`,
    !hasRecovered && "it did not recover afterwards",
  ].filter((problem) => problem !== false);
  const when = `with ${callers} callers for ${seconds} seconds${isMachineBusy ? " on a busy machine" : ""}`;
  return problems.length === 0 ? [] : [{ when, reason: problems.join(", and ") }];
}

function findOverloadReasons(capacity: CapacityResult | null, limit: Limit): Reason[] {
  if (capacity === null) return [];
  const { perSecond, levels } = capacity;
  const [first] = levels;
  const quantile = quantileText(limit.quantile);
  if (perSecond === null) {
    const time = first?.limitMs ? `${quantile} is ${timeText(first.limitMs)}` : "it is slower";
    return [
      {
        when: `if you need ${limitText(limit)}`,
        reason: `${time} with one caller`,
      },
    ];
  }
  const when = `above ${rateText(perSecond.value)} in this test`;
  const worst = levels.find((level) => level.errorRate > ERROR_RATE_MAX && !level.hasStrayError);
  if (worst === undefined) return [];
  const time = worst.limitMs === null ? "" : `, ${quantile} ${timeText(worst.limitMs)}`;
  return [{ when, reason: `errors ${percentText(worst.errorRate)}${time}` }];
}
