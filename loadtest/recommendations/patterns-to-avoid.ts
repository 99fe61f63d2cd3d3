/**
 * @module
 * Patterns that failed in this run, and loads at which a pattern broke down. Measured numbers are compared with the better end of
 * their interval, so that chance alone puts no pattern on the list.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { type CapacityResult, WRONG_MAX } from "../statistics/capacity.ts";
import {
  limitText,
  percentText,
  quantileText,
  rateText,
  timeText,
  whole,
} from "../statistics/format.ts";
import { isCertainlyBetter } from "../statistics/interval.ts";
import type { PatternResult, Results } from "../statistics/results.ts";

/** With the most callers, a pattern should still give this part of its highest rate. */
const KEPT_MIN = 0.8;
/** After many requests, a request may take so many times as long as at first. */
const SLOWER_MAX = 2;
/** By how much the memory of the Worker may grow from the lightest to the heaviest load. An isolate has 128 MiB. */
const GROWTH_MAX_MIB = 128;

/** The most frequent kinds of errors that are named. */
const CODES_MAX = 3;

export interface Avoid {
  readonly pattern: PatternId;
  /** Such as `above 1,200/s in this test` or `from 16 callers on`; empty: at any load. */
  readonly when: string;
  /** What happens then, such as `P99 2.1 s, errors 40 %`. */
  readonly reason: string;
  /** Whether the pattern did something wrong, so that it is not recommended at all. */
  readonly isFailed: boolean;
}

type Limit = Results["limit"];
type Reason = Pick<Avoid, "when" | "reason">;

/** Failed patterns first. */
export function patternsToAvoid({ patterns, limit }: Results): Avoid[] {
  const failed = patterns.filter(({ failures }) => failures.length > 0);
  const sound = patterns.filter(({ failures }) => failures.length === 0);
  return [
    ...failed.map((result) => ({
      pattern: result.pattern.id,
      isFailed: true,
      when: failsFrom(result),
      reason: failureText(result),
    })),
    ...sound.flatMap((result) =>
      [...beyondCapacity(result.capacity, limit), ...afterManyRequests(result)].map((reason) => ({
        pattern: result.pattern.id,
        isFailed: false,
        ...reason,
      })),
    ),
  ];
}

/** The repeats have sentences of their own, with other counts. This one is about all of them. */
function failureText(result: PatternResult): string {
  const { answers, wrongAnswers, checked, violations, errors, failures } = result;
  const codes = [...new Set(errors.map(({ code }) => code))].slice(0, CODES_MAX).join(", ");
  const parts = [
    ...(wrongAnswers === 0
      ? []
      : [`${percentText(wrongAnswers / answers)} of the requests failed (${codes})`]),
    ...(violations === 0 ? [] : [`${whole(violations)} of ${whole(checked)} data checks failed`]),
  ];
  return parts.length === 0 ? failures.join("; ") : parts.join("; ");
}

/** Empty if it fails at any load. */
function failsFrom({ capacity, violations }: PatternResult): string {
  const levels = capacity?.levels ?? [];
  const first = levels.findIndex(({ errorRate }) => errorRate > 0);
  const callers = levels[first]?.callers;
  return violations > 0 || first < 1 || callers === undefined
    ? ""
    : `with ${callers} or more callers`;
}

function beyondCapacity(capacity: CapacityResult | null, limit: Limit): Reason[] {
  if (capacity === null) return [];
  const { perSecond, levels, keptBeyond } = capacity;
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
  const worst = levels.find(({ errorRate }) => errorRate > WRONG_MAX);
  if (worst !== undefined) {
    const time = worst.limitMs === null ? "" : `, ${quantile} ${timeText(worst.limitMs)}`;
    return [{ when, reason: `errors ${percentText(worst.errorRate)}${time}` }];
  }
  const last = levels.at(-1);
  if (last === undefined || keptBeyond >= KEPT_MIN) return [];
  return [
    {
      when,
      reason: `with ${last.callers} callers its rate falls to ${percentText(keptBeyond)} of its peak`,
    },
  ];
}

function afterManyRequests({ response }: PatternResult): Reason[] {
  const [light, heavy] = [response[0], response.at(-1)];
  if (light === undefined || heavy === undefined || light === heavy) return [];
  const when = `for loads of ${whole(heavy.requests)} requests`;
  const reasons: Reason[] = [];
  const factor = heavy.meanMs.value / light.meanMs.value;
  if (factor > SLOWER_MAX && isCertainlyBetter(light.meanMs, heavy.meanMs, "lower")) {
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
