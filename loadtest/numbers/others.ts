import type { Resources } from "../run-file/schema.ts";

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

interface Sample {
  readonly place: number;
  readonly lengthMs: number;
}

/** The samples that begin and end within one of the spans. */
export const samplesWithin = (timesMs: readonly number[], spans: readonly Span[]): Sample[] =>
  timesMs.flatMap((toMs, place) => {
    const fromMs = timesMs[place - 1];
    if (fromMs === undefined) return [];
    const isWithin = spans.some((span) => fromMs >= span.fromMs && toMs <= span.toMs);
    return isWithin ? [{ place, lengthMs: toMs - fromMs }] : [];
  });

/**
 * The part of the machine's CPU time that programs used which do not belong to the measurement, 0 to 1; `null`: unknown.
 */
export function othersPart(
  { timesMs, processes, machineCpuMs, generator }: Resources,
  spans: readonly Span[],
): number | null {
  if (machineCpuMs === null) return null;
  let othersMs = 0;
  let availableMs = 0;
  for (const { place, lengthMs } of samplesWithin(timesMs, spans)) {
    const ownMs = processes.reduce((sum, { cpuMs }) => sum + (cpuMs[place] ?? 0), 0);
    othersMs += (machineCpuMs[place] ?? 0) - ownMs;
    availableMs += lengthMs * generator.limits.machineCpus;
  }
  return availableMs === 0 ? null : Math.min(1, Math.max(0, othersMs / availableMs));
}
