/**
 * @module
 * The capacity of a pattern: how many right answers a second it gives before the limit of the run breaks.
 */
import type { Run } from "../run-file/schema.ts";
import { type Bottleneck, bottleneckOf } from "./bottleneck.ts";
import type { Estimate } from "./interval.ts";
import { mergedUs, quantileMs, type Repeated, type SingleLoad, wrongPart } from "./load-numbers.ts";
import { isShowable } from "./quantile.ts";
import { PER_SECOND, type Repeats } from "./repeats.ts";

/** The highest part of wrong answers at which the limit holds. */
export const WRONG_MAX = 0.01;

export interface CapacityLevel {
  readonly callers: number;
  readonly perSecond: Estimate;
  /** The quantile of the run's limit; `null`: too few requests. */
  readonly limitMs: number | null;
  readonly errorRate: number;
  /** Whether the limit holds. */
  readonly holds: boolean;
}

export interface CapacityResult {
  /** The highest rate of right answers before the limit breaks for the first time; `null`: it breaks with one caller. */
  readonly perSecond: Estimate | null;
  readonly callers: number | null;
  /** Fewest callers first. */
  readonly levels: readonly CapacityLevel[];
  /** Right answers per second with the most callers, as a part of the highest rate. Below 0.8: the pattern collapses. */
  readonly keptBeyond: number;
  /** What was used up when the limit broke, or with the most callers if it never did. */
  readonly bottleneck: Bottleneck;
}

/** The loads of a pattern that tell its capacity, fewest callers first. One caller is measured by the lightest response load. */
export function levelsOf(groups: readonly Repeated[]): Repeated[] {
  const single = groups.find(({ load }) => load.kind === "response" && load.callers === 1);
  return [
    ...(single === undefined ? [] : [single]),
    ...groups.filter(({ load }) => load.kind === "capacity"),
  ].toSorted((a, b) => a.load.callers - b.load.callers);
}

/** The place of the first level at which the limit breaks; the number of levels if it never does. */
export function firstBroken(levels: readonly Repeated[], limit: Run["limit"]): number {
  const place = levels.findIndex((level) => !holds(level, limit));
  return place === -1 ? levels.length : place;
}

export function capacityOf(
  groups: readonly Repeated[],
  limit: Run["limit"],
  { estimate }: Repeats,
): CapacityResult | null {
  const measured = levelsOf(groups);
  const broken = firstBroken(measured, limit);
  const breaking = measured[broken] ?? measured.at(-1);
  if (breaking === undefined) return null;
  const levels = measured.flatMap((level): CapacityLevel[] => {
    const perSecond = estimate(level.repeats, PER_SECOND);
    if (perSecond === null) return [];
    const all = mergedUs(level.repeats);
    return [
      {
        callers: level.load.callers,
        perSecond,
        limitMs: isShowable(all.length, limit.quantile) ? quantileMs(all, limit.quantile) : null,
        errorRate: wrongPart(level.repeats),
        holds: holds(level, limit),
      },
    ];
  });
  const knee = highest(levels.slice(0, broken), ({ perSecond }) => perSecond.value);
  const best = Math.max(...levels.map(({ perSecond }) => perSecond.value));
  return {
    perSecond: knee?.perSecond ?? null,
    callers: knee?.callers ?? null,
    levels,
    keptBeyond: best === 0 ? 0 : (levels.at(-1)?.perSecond.value ?? 0) / best,
    bottleneck: bottleneckOf(breaking.repeats),
  };
}

const holds = ({ repeats }: Repeated, limit: Run["limit"]): boolean => holdsLimit(repeats, limit);

/** With too few requests for the quantile, the slowest ones decide. */
export const holdsLimit = (repeats: readonly SingleLoad[], limit: Run["limit"]): boolean =>
  wrongPart(repeats) <= WRONG_MAX && quantileMs(mergedUs(repeats), limit.quantile) < limit.ms;

export const highest = <Item>(
  items: readonly Item[],
  number: (item: Item) => number,
): Item | undefined =>
  items.reduce<Item | undefined>(
    (best, item) => (best === undefined || number(item) > number(best) ? item : best),
    undefined,
  );
