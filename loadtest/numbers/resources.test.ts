import { describe, it } from "vitest";
import type { Resources } from "../run-file/schema.ts";
import { cpuByRole, insideLoad, rssSeries, usedWithin } from "./resources.ts";

const resources: Resources = {
  intervalMs: 100,
  timesMs: [-100, 0, 100, 200, 300],
  processes: [
    { role: "generator", name: "k6", cpuMs: [0, 50, 60, 80, 70], rssKib: [1, 2, 9, 3, 99] },
    {
      role: "worker",
      name: "workerd",
      cpuMs: [0, 10, 90, 90, 0],
      rssKib: [100, 110, 120, 130, 90],
    },
    { role: "worker", name: "worker host", cpuMs: [0, 0, 5, 5, 0], rssKib: [10, 10, 20, 10, 10] },
  ],
  machineCpuMs: null,
  generator: {
    limits: { machineCpus: 2, allowedCpus: 2, limitedBy: null },
    stoppedSamples: 0,
    throttledMs: 0,
    allowedCpusBusy: null,
  },
};

describe("use of resources", () => {
  it("counts CPU within the load only, cutting the samples at its edges", ({ expect }) => {
    const used = (fromMs: number, toMs: number) =>
      usedWithin(resources.timesMs, [0, 50, 60, 80, 70], { fromMs, toMs });
    expect(used(0, 200)).toBe(140);
    expect(used(50, 150)).toBe(70);
    expect(used(0, 0)).toBe(0);
  });

  it("adds the processes of a role", ({ expect }) => {
    expect(cpuByRole(resources, { fromMs: 0, toMs: 200 }).get("worker")).toBe(190);
    expect(rssSeries(resources, "worker")).toEqual([110, 120, 140, 140, 100]);
  });

  it("takes the samples around a load that is shorter than their distance", ({ expect }) => {
    const inside = (fromMs: number, toMs: number) =>
      insideLoad(resources, { fromMs, toMs }, [1, 2, 3, 4, 5]);
    expect(inside(10, 30)).toEqual([2, 3]);
    expect(inside(100, 1_000)).toEqual([3, 4, 5]);
  });
});
