import { describe, it } from "vitest";
import type { Resources } from "../run-file/schema.ts";
import { cpusUsedBy, otherProgramsShare, rssSeries } from "./resources.ts";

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

describe("resource usage", () => {
  it("counts CPU only for samples that lie entirely within a load", ({ expect }) => {
    const used = (fromMs: number, toMs: number) =>
      cpusUsedBy(resources, "generator", [{ fromMs, toMs }]);
    expect([used(0, 200), used(50, 250), used(50, 150)]).toEqual([0.7, 0.8, null]);
  });

  it("sums the processes of a role", ({ expect }) => {
    expect(cpusUsedBy(resources, "worker", [{ fromMs: 0, toMs: 200 }])).toBe(0.95);
    expect(rssSeries(resources, "worker")).toEqual([110, 120, 140, 140, 100]);
  });

  it("attributes the machine's remaining CPU use to other programs", ({ expect }) => {
    const spans = [{ fromMs: 0, toMs: 200 }];
    const machineCpuMs = [0, 200, 185, 185, 200];
    expect(otherProgramsShare({ ...resources, machineCpuMs }, spans)).toBeCloseTo(0.1);
    expect(otherProgramsShare(resources, spans)).toBeNull();
  });
});
