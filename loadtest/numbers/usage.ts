/**
 * @module
 * What the processes used during a load, as averages over its repeats.
 */
import type { Resources, Role } from "../run-file/schema.ts";
import type { LoadNumbers } from "./load-numbers.ts";
import type { Span } from "./others.ts";
import { mean } from "./quantile.ts";
import { cpuByRole, insideLoad, rssSeries } from "./resources.ts";

const STORES: readonly Role[] = ["redis", "postgres"];

export interface Usage {
  /** CPUs in use, by role; empty when nothing was sampled. */
  readonly cpus: ReadonlyMap<Role, number>;
  /** CPU time per request in microseconds, by role. */
  readonly cpuUsPerRequest: ReadonlyMap<Role, number>;
  /** Highest resident memory of the Worker in MiB, if its process was started for this pattern; else `null`. */
  readonly workerMib: number | null;
  /** By how much the resident memory of the stores grew, in MiB; `null`: not sampled. */
  readonly storesGrowthMib: number | null;
}

interface Sampled {
  readonly one: LoadNumbers;
  readonly resources: Resources;
}

export function usageOf(repeats: readonly LoadNumbers[]): Usage {
  const sampled = repeats.flatMap((one) => {
    const { resources } = one.session;
    return resources === null ? [] : [{ one, resources }];
  });
  const peaks = sampled
    .filter(({ one }) => one.session.isFreshProcess)
    .flatMap(({ one, resources }) => peakKib(resources, one.span));
  const growths = sampled.flatMap(({ one, resources }) => growthKib(resources, one.span));
  return {
    cpus: byRole(sampled, ({ span }) => span.toMs - span.fromMs),
    cpuUsPerRequest: byRole(sampled, ({ requests }) => requests / 1_000),
    workerMib: peaks.length === 0 ? null : Math.max(...peaks) / 1_024,
    storesGrowthMib: growths.length === 0 ? null : Math.max(0, mean(growths)) / 1_024,
  };
}

/** CPU milliseconds of each role divided by something, as an average over the repeats. */
function byRole(
  sampled: readonly Sampled[],
  divisor: (one: LoadNumbers) => number,
): ReadonlyMap<Role, number> {
  const sums = new Map<Role, number>();
  for (const { one, resources } of sampled) {
    for (const [role, cpuMs] of cpuByRole(resources, one.span)) {
      sums.set(role, (sums.get(role) ?? 0) + cpuMs / divisor(one) / sampled.length);
    }
  }
  return sums;
}

const isSampled = ({ processes }: Resources, roles: readonly Role[]): boolean =>
  processes.some(({ role }) => roles.includes(role));

const peakKib = (resources: Resources, span: Span): number[] =>
  isSampled(resources, ["worker"])
    ? [Math.max(...insideLoad(resources, span, rssSeries(resources, "worker")))]
    : [];

function growthKib(resources: Resources, span: Span): number[] {
  if (!isSampled(resources, STORES)) return [];
  const ends = STORES.map((role) => {
    const inside = insideLoad(resources, span, rssSeries(resources, role));
    return (inside.at(-1) ?? 0) - (inside[0] ?? 0);
  });
  return [ends.reduce((sum, kib) => sum + kib, 0)];
}
