/**
 * @module
 * Computes what the processes used during a load. At its start and its end the samples are interpolated.
 */
import type { Resources, Role } from "../run-file/schema.ts";
import type { Span } from "./others.ts";

/** What was used up between two samples, cut at the edges of the span. */
export function usedWithin(
  timesMs: readonly number[],
  usedMs: readonly number[],
  span: Span,
): number {
  let used = 0;
  for (let place = 1; place < timesMs.length; place += 1) {
    const fromMs = timesMs[place - 1] ?? 0;
    const toMs = timesMs[place] ?? 0;
    const insideMs = Math.min(toMs, span.toMs) - Math.max(fromMs, span.fromMs);
    if (insideMs > 0 && toMs > fromMs) used += (usedMs[place] ?? 0) * (insideMs / (toMs - fromMs));
  }
  return used;
}

/** CPU milliseconds of each role within the load. */
export function cpuByRole(resources: Resources, span: Span): Map<Role, number> {
  const used = new Map<Role, number>();
  for (const { role, cpuMs } of resources.processes) {
    used.set(role, (used.get(role) ?? 0) + usedWithin(resources.timesMs, cpuMs, span));
  }
  return used;
}

/** Resident KiB of a role, summed over its processes, at each sample. */
export function rssSeries(resources: Resources, role: Role): number[] {
  const sums = resources.timesMs.map(() => 0);
  for (const series of resources.processes) {
    if (series.role !== role) continue;
    for (const [place, kib] of series.rssKib.entries()) sums[place] = (sums[place] ?? 0) + kib;
  }
  return sums;
}

/** The samples within the load, with the one before and the one after it: never empty. */
export function insideLoad(
  { timesMs }: Resources,
  span: Span,
  series: readonly number[],
): number[] {
  const first = Math.max(
    0,
    timesMs.findLastIndex((timeMs) => timeMs <= span.fromMs),
  );
  const after = timesMs.findIndex((timeMs) => timeMs >= span.toMs);
  return series.slice(first, (after === -1 ? timesMs.length - 1 : after) + 1);
}
