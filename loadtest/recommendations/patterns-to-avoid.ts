/**
 * @module
 * Lists the patterns that failed in this run, and the loads at which a pattern degraded. Comparisons use the favorable
 * end of each confidence interval, so that chance alone does not put a pattern on the list.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { type CapacityResult, ERROR_RATE_MAX } from "../statistics/capacity.ts";
import {
  limitText,
  percentText,
  quantileText,
  rateText,
  timeText,
  whole,
} from "../statistics/format.ts";
import { isSignificantlyBetter } from "../statistics/interval.ts";
import type { PatternResult, Results } from "../statistics/results.ts";

/** Fraction of its peak throughput that a pattern should retain at the highest number of callers. */
const RETAINED_THROUGHPUT_MIN = 0.8;
/** Maximum slowdown factor from the lightest to the heaviest tier. */
const SLOWDOWN_MAX = 2;
/** Maximum growth of the Worker's memory from the lightest to the heaviest tier. An isolate has 128 MiB. */
const GROWTH_MAX_MIB = 128;

/** Number of error codes to list, most frequent first. */
const LISTED_CODES_MAX = 3;

export interface PatternToAvoid {
  readonly pattern: PatternId;
  /**
   * A condition such as `above 1,200/s in this test` or `with 16 or more callers`. Empty if the problem occurs at any
   * load.
   */
  readonly when: string;
  /** What happens under that condition, such as `errors 40 %, P99 2.1 s`. */
  readonly reason: string;
  /** Whether the pattern behaved incorrectly, in which case it is not recommended at all. */
  readonly isFailed: boolean;
}

type Limit = Results["limit"];
type Reason = Pick<PatternToAvoid, "when" | "reason">;

/** Returns the patterns to avoid, with failed patterns first. */
export function patternsToAvoid({ patterns, limit }: Results): PatternToAvoid[] {
  const failed = patterns.filter(({ failures }) => failures.length > 0);
  const passed = patterns.filter(({ failures }) => failures.length === 0);
  return [
    ...failed.map((result) => ({
      pattern: result.pattern.id,
      isFailed: true,
      when: describeFailingLoad(result),
      reason: failureText(result),
    })),
    ...passed.flatMap((result) =>
      [...findOverloadReasons(result.capacity, limit), ...findDegradationReasons(result)].map(
        (reason) => ({
          pattern: result.pattern.id,
          isFailed: false,
          ...reason,
        }),
      ),
    ),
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
    ...(violations === 0 ? [] : [`${whole(violations)} of ${whole(checked)} data checks failed`]),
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

function findOverloadReasons(capacity: CapacityResult | null, limit: Limit): Reason[] {
  if (capacity === null) return [];
  const { perSecond, levels, retainedThroughput } = capacity;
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
  const worst = levels.find(({ errorRate }) => errorRate > ERROR_RATE_MAX);
  if (worst !== undefined) {
    const time = worst.limitMs === null ? "" : `, ${quantile} ${timeText(worst.limitMs)}`;
    return [{ when, reason: `errors ${percentText(worst.errorRate)}${time}` }];
  }
  const last = levels.at(-1);
  if (last === undefined || retainedThroughput >= RETAINED_THROUGHPUT_MIN) return [];
  return [
    {
      when,
      reason: `with ${last.callers} callers its rate falls to ${percentText(retainedThroughput)} of its peak`,
    },
  ];
}

function findDegradationReasons({ response }: PatternResult): Reason[] {
  const [light, heavy] = [response[0], response.at(-1)];
  if (light === undefined || heavy === undefined || light === heavy) return [];
  const when = `for loads of ${whole(heavy.requests)} requests`;
  const reasons: Reason[] = [];
  const factor = heavy.meanMs.value / light.meanMs.value;
  if (factor > SLOWDOWN_MAX && isSignificantlyBetter(light.meanMs, heavy.meanMs, "lower")) {
    reasons.push({
      when,
      reason: `a request takes ${factor.toFixed(1)} times as long as at first`,
    });
  }
  const growthMib = (heavy.workerMib ?? 0) - (light.workerMib ?? heavy.workerMib ?? 0);
  if (growthMib > GROWTH_MAX_MIB) {
    reasons.push({
      when,
      reason: `Worker memory grows by ${Math.round(growthMib)} MiB`,
    });
  }
  return reasons;
}
