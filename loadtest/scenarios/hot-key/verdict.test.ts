import { describe, it } from "vitest";
import { hotKeyRecordSchema, type Repeat } from "./record.ts";
import { computeHotKeyResults } from "./results.ts";
import { judgeHotKey } from "./verdict.ts";

const CALLS: Repeat["calls"] = {
  isolate: [0, 1, 1, 2],
  startMs: [0, 0, 0, 400],
  waitMs: [100, 200, 300, 900],
  value: [1, 2, 3, 4],
  rejections: [0, 1, 2, 0],
};

function repeat(changes: Partial<Repeat> = {}, columns: Partial<Repeat["calls"]> = {}): Repeat {
  return {
    pattern: "coordinator-ring",
    durationMs: 500,
    calls: { ...CALLS, ...columns },
    errors: [],
    holds: [],
    finalValue: 4,
    delayedCalls: 8,
    ...changes,
  };
}

const judge = (...repeats: Repeat[]) =>
  hotKeyRecordSchema.parse(judgeHotKey({ callers: 4, isolates: 3, delayMs: 30, repeats }));
const resultOf = (...repeats: Repeat[]) => computeHotKeyResults(judge(...repeats))[0];
const reasons = (one: Repeat) => judge(one).failures.map(({ reason }) => reason);
const failure = (mayHaveApplied: boolean) => [{ code: "deadline", mayHaveApplied }];

describe("the results of the hot-key scenario", () => {
  it("count a late call's wait, but leave it out of the rate", ({ expect }) => {
    expect(resultOf(repeat())).toMatchObject({
      perSecond: { value: expect.closeTo(6) },
      longestWaitMs: 900,
      updates: 4,
      conflicts: 3,
    });
  });

  it("count a failed call's wait, but not as an update", ({ expect }) => {
    const failed = repeat({ finalValue: 3, errors: failure(false) }, { value: [1, 2, 3, 0] });
    expect(resultOf(failed)).toMatchObject({ longestWaitMs: 900, updates: 3, failedCalls: 1 });
    expect(reasons(failed)).toEqual([]);
  });

  it("have an interval that covers the differences between repeats", ({ expect }) => {
    const { perSecond } = resultOf(repeat(), repeat({ durationMs: 1_000 })) ?? {};
    expect(perSecond?.low).toBeLessThan(3);
    expect(perSecond?.high).toBeGreaterThan(6);
  });

  it("count an atomic call as a conflict if it overlaps another isolate's", ({ expect }) => {
    expect(resultOf(repeat({ pattern: "leaderboard" }))?.conflicts).toBe(1);
  });
});

describe("the verdict of the hot-key scenario", () => {
  it("accepts a contended counter that adds up", ({ expect }) => {
    expect(judge(repeat())).toMatchObject({ failures: [], doubts: [] });
  });

  it("accepts updates that shared their calls to the store", ({ expect }) => {
    expect(judge(repeat({ delayedCalls: 2 })).doubts).toEqual([]);
  });

  it("judges a pattern's variants separately", ({ expect }) => {
    const pattern = "bloom-sstable";
    const repeats = [
      repeat({ pattern, method: "increment", finalValue: 3 }),
      repeat({ pattern, isSpread: true }, { rejections: [0, 0, 0, 0] }),
      repeat({ pattern }),
    ];
    expect(resultOf(...repeats)).toMatchObject({
      updates: 4,
      lostUpdates: 0,
      variants: [{ isolates: 4 }, { method: "increment", isolates: 3, lostUpdates: 1 }],
    });
    expect(judge(...repeats)).toMatchObject({
      failures: [{ pattern, reason: "1 of 4 acknowledged updates were lost." }],
      doubts: [expect.stringContaining("bloom-sstable (spread): There were no retries")],
    });
  });

  it("fails a counter that is too low", ({ expect }) => {
    expect(reasons(repeat({ finalValue: 2 }))).toEqual(["2 of 4 acknowledged updates were lost."]);
  });

  it("finds a lost update that a failed call makes up for", ({ expect }) => {
    const hidden = repeat({ finalValue: 3, errors: failure(true) }, { value: [1, 1, 0, 3] });
    expect(reasons(hidden)).toEqual(["1 of 3 acknowledged updates were lost."]);
  });

  it("lets a failed call count only if its outcome is unknown", ({ expect }) => {
    const counted = (errors: Repeat["errors"]) => repeat({ errors }, { value: [1, 2, 0, 4] });
    expect(reasons(counted(failure(true)))).toEqual([]);
    expect(reasons(counted(failure(false)))).toEqual([expect.stringContaining("is higher")]);
  });

  it.for([
    [{ fence: 8, fromMs: 60, toMs: 120 }, []],
    [{ fence: 8, fromMs: 59, toMs: 120 }, [/at the same time/]],
    [{ fence: 7, fromMs: 60, toMs: 120 }, [/fencing token/]],
  ] as const)("checks the lock's next holder, %o", ([next, expected], { expect }) => {
    const holds = [next, { fence: 7, fromMs: 0, toMs: 60 }];
    expect(reasons(repeat({ pattern: "distributed-lock", holds }))).toEqual(
      expected.map((reason) => expect.stringMatching(reason)),
    );
  });

  it.for([
    ["no rejected write", repeat({}, { rejections: [0, 0, 0, 0] }), "not contended"],
    ["one isolate", repeat({ pattern: "leaderboard" }, { isolate: [0, 0, 0, 0] }), "not contended"],
    ["no success", repeat({ finalValue: 0 }, { value: [0, 0, 0, 0] }), "no update succeeded"],
    ["too few delayed calls", repeat({ delayedCalls: 1 }), "not 30 ms away"],
    ["too few for spread callers", repeat({ delayedCalls: 3, isSpread: true }), "not 30 ms away"],
    ["a call faster than the delay", repeat({}, { waitMs: [5, 200, 300, 900] }), "not 30 ms away"],
  ] as const)("doubts a run with %s", ([, one, doubt], { expect }) => {
    expect(judge(one).doubts).toEqual([expect.stringContaining(doubt)]);
  });
});
