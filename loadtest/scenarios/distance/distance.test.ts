import { describe, expect, it } from "vitest";
import { selectMeasured } from "./loads.ts";
import type { PatternRecord, RequestColumns } from "./record.ts";
import { computeDistanceResults } from "./results.ts";
import { findDelayDoubts, findFarFailures } from "./validity.ts";

/** Half of the 200 requests are writes with two round trips, although the plan has only 20%. */
function requests(delayMs: number, localMs = (_at: number) => 1): RequestColumns {
  const operation = Array.from({ length: 200 }, (_, at) => at % 2);
  const roundTrips = operation.map((one) => one + 1);
  const durationUs = roundTrips.map((trips, at) => trips * (delayMs + localMs(at)) * 1_000);
  return { operation, roundTrips, durationUs };
}

const RING: PatternRecord = {
  pattern: "coordinator-ring",
  isCommonWorkload: true,
  operations: [
    { id: "read", label: "Read a key", kind: "read", share: 0.8 },
    { id: "write", label: "Write a key", kind: "write", share: 0.2 },
  ],
  near: requests(0),
  far: requests(30),
  delayedCalls: 300,
  usage: { requests: 100, stores: [{ id: "node-1", requests: 120, commands: 800 }] },
};
const NO_REQUESTS: RequestColumns = { operation: [], roundTrips: [], durationUs: [] };

const resultOf = (changes: Partial<PatternRecord> = {}) =>
  computeDistanceResults({
    failures: [],
    doubts: [],
    delayMs: 30,
    patterns: [{ ...RING, ...changes }],
  })[0];

describe("the results of the distance scenario", () => {
  it("separate reads from writes, and weight the mean by the planned mix", () => {
    const near = (value: number) => ({ value: expect.closeTo(value) });
    expect(resultOf()).toMatchObject({
      near: { readMs: near(1), writeMs: near(2), meanMs: near(1.2) },
      far: { readMs: near(31), writeMs: near(62), meanMs: near(37.2) },
      roundTrips: { read: 1, write: 2 },
    });
  });

  it("are marked if the machine was busy, and keep their round trips and price", () => {
    const doubts = ["leaderboard: other programs used 30% of the CPU"];
    const record = { failures: [], doubts, disturbances: doubts, delayMs: 30, patterns: [RING] };
    expect(computeDistanceResults(record)).toEqual([{ ...resultOf(), isMachineBusy: true }]);
    expect(resultOf()?.isMachineBusy).toBe(false);
  });

  it("have no read time for a workload without reads", () => {
    const operations = RING.operations.map((one) => ({ ...one, kind: "write" as const }));
    expect(resultOf({ operations })).toMatchObject({
      far: { readMs: null },
      roundTrips: { read: null },
    });
  });

  it("allow for the difference between processes, but not in the delay", () => {
    expect(resultOf()?.near.readMs?.high).toBeCloseTo(1.11);
    expect(resultOf()?.far.readMs?.high).toBeCloseTo(31.11);
  });

  it("widen the interval for a slow phase, but not for evenly spread slow requests", () => {
    const high = (isSlow: (at: number) => boolean) =>
      resultOf({ near: requests(0, (at) => (isSlow(at) ? 11 : 1)) })?.near.readMs?.high;
    expect(high((at) => at % 20 < 2)).toBeCloseTo(2.22);
    expect(high((at) => at < 20)).toBeGreaterThan(4);
  });

  it("price the commands that the stores counted", () => {
    const price = (commands: number) =>
      resultOf({ usage: { requests: 100, stores: [{ id: "main", requests: 1, commands }] } })
        ?.usdPerMillion ?? 0;
    expect(price(900) - price(800)).toBeCloseTo(2);
    expect(resultOf({ usage: { requests: 100, stores: null } })?.usdPerMillion).toBeNull();
  });

  it("leave out a pattern without requests", () => {
    expect(resultOf({ far: NO_REQUESTS })).toBeUndefined();
  });
});

describe("the validity of the distance scenario", () => {
  it("holds if every round trip was delayed", () => {
    expect(findDelayDoubts(RING, 30)).toEqual([]);
  });

  it.each<[Partial<PatternRecord>, string]>([
    [{ delayedCalls: 0 }, "delayed none of its calls"],
    [{ far: requests(0) }, "round trips alone should take 45"],
    [{ far: { ...requests(30), durationUs: Array(200).fill(32_000) } }, "should take 45"],
    [{ far: { ...requests(30), roundTrips: Array(200).fill(0) } }, "no far request waited"],
    [{ far: NO_REQUESTS }, "too few requests"],
  ])("is in doubt if the delay was missing (%#)", (changes, doubt) => {
    expect(findDelayDoubts({ ...RING, ...changes }, 30)).toEqual([expect.stringContaining(doubt)]);
  });

  it("fails a pattern if more than 1% of its far requests failed", () => {
    const far = (errors: number) =>
      Array.from({ length: 100 }, (_, at) => ({ error: at < errors ? "deadline" : null }));
    expect(findFarFailures(far(1))).toEqual([]);
    expect(findFarFailures(far(2))).toEqual(["2 of 100 far requests failed (deadline)"]);
  });
});

it("measures neither the warm-up, nor far requests that ended after another far load", () => {
  const session = (length: number) =>
    Array.from({ length }, (_, index) => ({ index, startMs: index * 10, elapsedMs: 10 }));
  const sizes = { warmup: 2, near: 2, priced: 1, far: 30, farMs: 1_000 };
  const [long, , failed] = selectMeasured([session(35), session(27), []], sizes);
  expect(long?.near.map(({ index }) => index)).toEqual([2, 3]);
  expect(long?.far.map(({ index }) => index)).toEqual([25, 26]);
  expect(failed).toEqual({ near: [], far: [] });
});
