/** @module What many callers get: the capacity of each pattern, and its response times at work. */

import { callersText, limitText, ms, percent, whole } from "../../numbers/format.ts";
import type { PatternResult, SteadyResult } from "../../numbers/results.ts";
import type { Run } from "../../run-file/schema.ts";
import type { Chart } from "./draw.ts";
import { type Line, type Panel, panelsChart } from "./panels.ts";

export function capacityChart(
  patterns: readonly PatternResult[],
  limit: Run["limit"],
): Chart | null {
  const measured = patterns.flatMap(({ pattern, capacity }) =>
    capacity === null ? [] : [{ pattern, capacity }],
  );
  if (measured.length === 0) return null;
  const callers = measured.flatMap(({ capacity }) => capacity.levels.map((level) => level.callers));
  const steps = [...new Set(callers)].sort((a, b) => a - b).map(String);
  const panels = measured.map(({ pattern, capacity: { perSecond, callers, levels } }): Panel => {
    const points = levels.map((level) => ({
      step: String(level.callers),
      value: level.perSecond.value,
      isBroken: !level.holds,
    }));
    const note =
      perSecond === null
        ? "above the limit at once"
        : `${whole(perSecond.value)}/s at ${callersText(callers ?? 1)}`;
    return { name: pattern.id, note, lines: [{ style: "main", points }] };
  });
  return {
    id: "8-capacity",
    title: "Capacity: answers per second by number of callers",
    note: `Full dots: ${limitText(limit)}. Rings: the limit is broken.`,
    ...panelsChart(panels, { steps, stepLabel: "callers" }),
  };
}

const PERCENTILES = [
  { name: "P50", style: "second", of: ({ p50Ms }: SteadyResult) => p50Ms },
  { name: "P95", style: "main", of: ({ p95Ms }: SteadyResult) => p95Ms },
  { name: "P99", style: "ink", of: ({ p99Ms }: SteadyResult) => p99Ms },
] as const;

export function tailChart(patterns: readonly PatternResult[], limit: Run["limit"]): Chart | null {
  const measured = patterns.filter(({ steady }) => steady.length > 0);
  if (measured.length === 0) return null;
  const parts = measured.flatMap(({ steady }) => steady.map(({ part }) => part));
  const steps = [...new Set(parts)].sort((a, b) => a - b).map((part) => percent(part));
  const panels = measured.map(({ pattern, steady }): Panel => {
    const lines = PERCENTILES.map(({ style, of }): Line => {
      const points = steady.flatMap((one) => {
        const estimate = of(one);
        return estimate === null ? [] : [{ step: percent(one.part), value: estimate.value }];
      });
      return { style, points };
    });
    return { name: pattern.id, note: slowest(steady.at(-1)), lines };
  });
  return {
    id: "9-tail-at-work",
    title: "Response time at 50, 70 and 90 % of the capacity",
    note: `Milliseconds from the planned start of a request. Unlike the callers above, these requests keep coming during a pause, so more of them are slow. Lines from below: P50, P95 and, where enough requests were sent, P99. Dotted: the limit, ${limitText(limit)}.`,
    ...panelsChart(panels, {
      steps,
      stepLabel: "of the capacity",
      isLogarithmic: true,
      limit: limit.ms,
    }),
  };
}

/** The highest percentile that enough requests were sent for. */
function slowest(load: SteadyResult | undefined): string {
  const found = PERCENTILES.findLast(({ of }) => load && of(load) !== null);
  const value = load && found?.of(load)?.value;
  return value === undefined
    ? "too few requests"
    : `${found?.name} ${ms(value)} ms at ${percent(load?.part ?? 0)}`;
}
