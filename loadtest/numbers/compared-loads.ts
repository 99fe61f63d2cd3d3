/**
 * @module
 * Chooses which loads of two runs can be compared, for one pattern.
 */
import { WORKING_PART } from "../protocol/tiers.ts";
import type { Run } from "../run-file/schema.ts";
import { firstBroken, levelsOf } from "./capacity.ts";
import { generatorMsPerRequest, type LoadNumbers, type Repeated, sumOf } from "./load-numbers.ts";
import { typical } from "./quantile.ts";

/** Something of this run and the same of the baseline. */
export interface Both<Item> {
  readonly now: Item;
  readonly before: Item;
}

/** `null`: only one of the runs has such a load. */
export interface ComparedLoads {
  readonly response: Both<Repeated> | null;
  readonly capacity: Both<Repeated> | null;
  readonly tail: Both<Repeated> | null;
  /** Response time and capacity in one number: its `perSecond` is the geometric mean of both speeds. */
  readonly speed: Both<Repeated> | null;
}

export const typicalMs = ({ durationsUs }: LoadNumbers): number => typical(durationsUs) / 1_000;

export function comparedLoads(
  groups: Both<readonly Repeated[]>,
  limit: Run["limit"],
): ComparedLoads {
  const response = responses(groups);
  const capacity = capacities(groups, limit);
  const isTail = ({ load }: Repeated) => load.part === WORKING_PART;
  return {
    response,
    capacity,
    tail: both(groups.now.find(isTail), groups.before.find(isTail)),
    speed: response &&
      capacity && {
        now: speedOf(response.now, capacity.now),
        before: speedOf(response.before, capacity.before),
      },
  };
}

const both = <Item>(now: Item | undefined, before: Item | undefined): Both<Item> | null =>
  now === undefined || before === undefined ? null : { now, before };

/** The lightest load that both runs sent with as many callers. */
function responses({ now, before }: Both<readonly Repeated[]>): Both<Repeated> | null {
  const isSame = (a: Repeated) => (b: Repeated) =>
    a.load.kind === "response" && a.load.tier === b.load.tier && a.load.callers === b.load.callers;
  const shared = now.find((one) => before.some(isSame(one)));
  return both(shared, shared && before.find(isSame(shared)));
}

/**
 * All loads of several callers at which the limit holds in both runs, taken together: one of them is too short to tell a small
 * difference. The limit often breaks one level earlier or later by chance. If the runs are further apart, each is taken at its
 * own capacity.
 */
function capacities(groups: Both<readonly Repeated[]>, limit: Run["limit"]): Both<Repeated> | null {
  const callersOf = (levels: readonly Repeated[]) => levels.map(({ load }) => load.callers);
  const shared = (levels: readonly Repeated[], others: readonly Repeated[]) =>
    levelsOf(levels).filter(({ load }) => callersOf(levelsOf(others)).includes(load.callers));
  const now = shared(groups.now, groups.before);
  const before = shared(groups.before, groups.now);
  const knees = { now: firstBroken(now, limit) - 1, before: firstBroken(before, limit) - 1 };
  const lower = Math.min(knees.now, knees.before);
  if (Math.abs(knees.now - knees.before) > 1)
    return both(now[Math.max(0, knees.now)], before[Math.max(0, knees.before)]);
  const holding = (levels: readonly Repeated[]) =>
    together(lower < 1 ? levels.slice(0, 1) : levels.slice(1, lower + 1));
  return both(holding(now), holding(before));
}

/** Several loads as if they were one. */
function together(loads: readonly Repeated[]): Repeated | undefined {
  const [first] = loads;
  const all = loads.flatMap(({ repeats }) => repeats);
  const lengthOf = ({ span }: LoadNumbers) => span.toMs - span.fromMs;
  return (
    first && {
      load: first.load,
      repeats: first.repeats.map((one) => {
        const same = all.filter(({ session }) => session === one.session);
        const answers = sumOf(same, (load) => load.perSecond * lengthOf(load));
        return {
          ...one,
          requests: sumOf(same, ({ requests }) => requests),
          wrong: sumOf(same, ({ wrong }) => wrong),
          generatorMs: same.some((load) => load.generatorMs === null)
            ? null
            : sumOf(same, (load) => load.generatorMs ?? 0),
          perSecond: answers / sumOf(same, lengthOf),
        };
      }),
    }
  );
}

function speedOf(response: Repeated, capacity: Repeated): Repeated {
  const repeats = response.repeats.flatMap((one) => {
    const same = capacity.repeats.find(({ session }) => session === one.session);
    if (same === undefined) return [];
    const perSecond = Math.sqrt((same.perSecond * 1_000) / typicalMs(one));
    const [a, b] = [generatorMsPerRequest(one), generatorMsPerRequest(same)];
    const generatorMs = a === null || b === null ? null : Math.sqrt(a * b) * one.requests;
    return [{ ...one, perSecond, generatorMs }];
  });
  return { load: response.load, repeats };
}
