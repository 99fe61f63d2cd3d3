import { describe, it } from "vitest";
import { RunStoppedError } from "../../local/command-support/stop-signals.ts";
import { timeInterleaved } from "./interleaved-timing.ts";
import { classifyChange, formatComparison, needsRemeasuring } from "./regression-check.ts";

const timings = (...ratios: number[]) => ratios.map((ratio) => ({ ratio, oldMs: 2 }));

describe("interleaved timing", () => {
  /** The simulated machine slows down with every call, and stalls on every 21st. */
  function machine() {
    let [nowMs, calls] = [0, 0];
    const work = (ms: number) => async () => {
      calls += 1;
      nowMs += ms * (1 + calls / 100) + (calls % 21 === 0 ? 50 : 0);
    };
    return { work, clock: () => nowMs };
  }
  const limits = { ms: 2_000, signal: new AbortController().signal };

  it("detects a 10% slowdown despite machine noise, and excludes set-up time", async ({
    expect,
  }) => {
    const { work, clock } = machine();
    const old = { id: "a", before: work(0), run: work(1) };
    const sides = { old, new: { id: "a", before: work(3), run: work(1.1) } };
    expect((await timeInterleaved(sides, limits, clock)).ratio).toBeCloseTo(1.1, 3);
  });

  it("starts no further round after a stop", async ({ expect }) => {
    const stop = new AbortController();
    let calls = 0;
    const run = async () => {
      calls += 1;
      stop.abort();
    };
    const sides = { old: { id: "a", run }, new: { id: "a", run } };
    await expect(timeInterleaved(sides, { ms: 1_000, signal: stop.signal })).rejects.toThrow(
      RunStoppedError,
    );
    expect(calls).toBe(4);
  });
});

describe("the result of a comparison", () => {
  it.for([
    ["slower", [1.03, 1.06, 1.1, 1.08]],
    ["faster", [0.97, 0.94, 0.9, 0.92]],
    ["same", [1.04, 1.04, 1.04, 1.3]],
    ["same", [1.2, 1.2, 1.2, 1.02]],
    ["same", [0.8, 0.8, 0.8, 0.98]],
  ] as const)("is %s for the pairs %j", ([verdict, ratios], { expect }) => {
    expect(classifyChange(timings(...ratios))).toBe(verdict);
  });

  it("is never a difference for an operation that was skipped in later pairs", ({ expect }) => {
    for (let ratio = 0.8; ratio < 1.2; ratio += 0.001) {
      expect(needsRemeasuring(timings(ratio)) || classifyChange(timings(ratio)) === "same").toBe(
        true,
      );
    }
  });

  it("is summarized below the table", ({ expect }) => {
    const results = new Map([["ring-read", timings(1.01)]]);
    expect(formatComparison(results)).toMatch(/No difference of 5% or more was found\.$/);
    results.set("cache-hit", timings(1.1, 1.2, 1.1));
    expect(formatComparison(results)).toMatch(/cache-hit +2\.00 ms +\+10\.0% +slower/);
    expect(formatComparison(results)).toMatch(/The new version is slower in cache-hit\.$/);
  });
});
