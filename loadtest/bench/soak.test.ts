import { describe, it } from "vitest";
import { TIERS } from "../protocol/tiers.ts";
import { toColumns } from "../run-file/requests.ts";
import {
  GROWTH_MAX_MIB,
  measureSoakRun,
  type SoakLoad,
  summarizeSoakRuns,
  THROUGHPUT_RATIO_MIN,
} from "./soak.ts";

const [, , HEAVY] = TIERS;

describe("the soak test", () => {
  const even = longLoad(4);

  it("compares the last ten thousand requests with the second ten thousand", ({ expect }) => {
    expect(measureSoakRun(even).pace).toBeCloseTo(1, 1);
    const slowing = {
      ...even,
      requests: {
        ...even.requests,
        endStepMs: even.requests.endStepMs.map((stepMs, place) =>
          place >= 40_000 ? stepMs * 2 : stepMs,
        ),
      },
    };
    expect(measureSoakRun(slowing).pace).toBeCloseTo(measureSoakRun(even).pace / 2, 2);
  });

  it("compares the memory of the Worker at the end and at the start of the load", ({ expect }) => {
    const { resources } = even;
    if (resources === null) throw new Error("the load is sampled");
    const durationMs = even.requests.endStepMs.reduce((sum, step) => sum + step, 0);
    const growing = {
      ...even,
      resources: {
        ...resources,
        processes: resources.processes.map((series) =>
          series.role === "worker"
            ? {
                ...series,
                rssKib: resources.timesMs.map((atMs) =>
                  Math.round(1_024 * (100 + (60 * atMs) / durationMs)),
                ),
              }
            : series,
        ),
      },
    };
    const { growthMib } = measureSoakRun(growing);
    expect(growthMib).toBeGreaterThan(40);
    expect(growthMib).toBeLessThan(60);
  });

  it("does not pass a Worker whose memory was not sampled", ({ expect }) => {
    const run = measureSoakRun({ ...even, resources: null });
    expect(run.growthMib).toBeNaN();
    expect(summarizeSoakRuns([run]).isMemoryStable).toBe(false);
  });

  it("uses the median of the runs", ({ expect }) => {
    const run = (pace: number, growthMib: number) => ({ pace, growthMib });
    const kept = summarizeSoakRuns([
      run(0.5, 500),
      run(THROUGHPUT_RATIO_MIN, GROWTH_MAX_MIB),
      run(1, 0),
    ]);
    expect(kept).toMatchObject({ isPaceStable: true, isMemoryStable: true, growthWorstMib: 500 });
    const lost = summarizeSoakRuns([run(0.8, 49), run(0.85, 60), run(1, 0)]);
    expect(lost).toMatchObject({ isPaceStable: false, isMemoryStable: false });
  });
});

/** Sequential requests from one caller, with a memory sample every second. */
function longLoad(durationMs: number): SoakLoad {
  const requests = toColumns(
    Array.from({ length: HEAVY.requests }, (_, place) => ({
      operation: 0,
      status: 200,
      error: null,
      durationUs: durationMs * 1_000,
      endMs: (place + 1) * durationMs,
    })),
  );
  const timesMs = Array.from({ length: 202 }, (_, second) => (second - 1) * 1_000);
  const worker = { role: "worker" as const, name: "workerd", cpuMs: timesMs.map(() => 700) };
  const limits = { machineCpus: 2, allowedCpus: 2, limitedBy: null };
  return {
    requests,
    resources: {
      intervalMs: 1_000,
      timesMs,
      machineCpuMs: null,
      processes: [{ ...worker, rssKib: timesMs.map(() => 100 * 1_024) }],
      generator: { limits, stoppedSamples: 0, throttledMs: 0, allowedCpusBusy: null },
    },
  };
}
