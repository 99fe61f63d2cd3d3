import { assert, describe, it } from "vitest";
import type { PatternId } from "../../shared/patterns.ts";
import { randomStream } from "../protocol/random.ts";
import { drawConclusions } from "../recommendations/conclusions.ts";
import type { Session } from "../run-file/schema.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { compareRuns } from "./compare.ts";
import { computeResults, type Results } from "./results.ts";

const PATTERNS: PatternId[] = ["leaderboard", "session-store", "line-streams"];
const BASE = syntheticRun({ patterns: PATTERNS, repeats: 1, plannedMs: 50 });
const SLICE = 50;

interface Model {
  readonly tier: "light" | "medium";
  readonly repeats?: number;
  /** A pattern's own time in milliseconds. `progress` goes from 0 to 1. */
  readonly ownMs: (pattern: number, progress: number, repeat: number) => number;
  /** How slow the machine is. It also changes by up to a factor of two from round to round. */
  readonly machine?: (progress: number) => number;
}

function measure({ tier, repeats = 1, ownMs, machine = () => 1 }: Model) {
  const random = randomStream(7);
  const noise = () => 0.9 + random() * 0.2;
  const rounds = (tier === "light" ? 1_000 : 10_000) / SLICE;
  const sessions = Array.from({ length: repeats }, (_, repeat) => {
    const speeds = Array.from({ length: rounds }, (_, at) => machine(at / rounds) * (1 + random()));
    const referenceUs = speeds.map((speed) => Math.round(500 * speed * noise()));
    return BASE.sessions.map((session, pattern): Session => {
      const durationUs = speeds.flatMap((speed, round) =>
        Array(SLICE).fill(
          Math.round(1_000 * ownMs(pattern, round / rounds, repeat) * speed * noise()),
        ),
      );
      const requests = {
        durationUs,
        endStepMs: durationUs.map((us) => Math.ceil(us / 1_000)),
        outcome: durationUs.map(() => 0),
        outcomes: [{ operation: 0, status: 200, error: null }],
      };
      const slices = { group: `${repeat}`, requests: speeds.map(() => SLICE), referenceUs };
      const unplanned = { perSecond: null, part: null, plannedMs: null, startMs: 0 };
      const load = { kind: "response" as const, tier, callers: 1, ...unplanned, slices, requests };
      return { ...session, repeat, resources: null, loads: [load] };
    });
  }).flat();
  const results = computeResults({ ...BASE, sessions });
  return { results, conclusions: drawConclusions(results) };
}

describe("patterns that take turns on an unsteady machine", () => {
  it("are told apart if they differ by a fifth, and tied if they are equal", ({ expect }) => {
    const ownMs = (pattern: number) => (pattern === 2 ? 1.2 : 1);
    const { results, conclusions } = measure({ tier: "light", repeats: 3, ownMs });
    expect(conclusions.standing("mean").pairs).toEqual([
      { better: "leaderboard", worse: "line-streams" },
      { better: "session-store", worse: "line-streams" },
    ]);
    const [equal, differing] = results.ratios.map(({ ratio }) => ratio);
    expect(equal?.low).toBeLessThan(1);
    expect(equal?.high).toBeGreaterThan(1);
    expect(differing?.value).toBeCloseTo(1 / 1.2, 1);
  });

  it("are tied if their order changes from one Worker process to the next", ({ expect }) => {
    const ownMs = (pattern: number, _: number, repeat: number) =>
      pattern === 0 ? ([1.4, 0.8, 1.4][repeat] ?? 1) : 1;
    const { conclusions } = measure({ tier: "light", repeats: 3, ownMs });
    expect(conclusions.standing("mean").pairs).toEqual([]);
  });

  it("are paired only within the attempt in which they took turns", ({ expect }) => {
    const ownMs = (_: number, __: number, repeat: number) => 1 + repeat;
    const { ratios } = measure({ tier: "light", repeats: 3, ownMs }).results;
    expect(ratios.map(({ ratio }) => ratio.value.toFixed(1))).toEqual(["1.0", "1.0", "1.0"]);
  });

  it("do not count towards the price, because they share the stores' counters", ({ expect }) => {
    const { sessions } = measure({ tier: "light", ownMs: () => 1 }).results.run;
    const priceOf = (all: Session[]) =>
      computeResults({ ...BASE, sessions: all }).patterns[0]?.usdPerMillion;
    const uncounted = sessions.map((session) => ({ ...session, stores: null }));
    expect(priceOf([...BASE.sessions, ...uncounted])).toBe(priceOf(BASE.sessions));
  });

  it("are tied if they differ by a tenth in a single repeat", ({ expect }) => {
    const { conclusions } = measure({ tier: "medium", ownMs: (pattern) => 1 + pattern / 20 });
    expect(conclusions.standing("mean").pairs).toEqual([]);
  });

  it("are not reported as slower than in a run that did not interleave them", ({ expect }) => {
    const [slow, fast] = [50, 1].map((ms) =>
      measure({ tier: "light", repeats: 3, ownMs: () => ms }),
    );
    assert(slow !== undefined && fast !== undefined);
    const sessions = fast.results.run.sessions.map((session) => ({
      ...session,
      loads: session.loads.map(({ slices: _, ...load }) => load),
    }));
    const worseMetrics = (before: Results) =>
      compareRuns(slow.results, before).rows.flatMap((row) =>
        row.difference === "worse" ? row.metric : [],
      );
    expect(worseMetrics(fast.results)).toContain("response");
    expect(worseMetrics(computeResults({ ...BASE, sessions }))).not.toContain("response");
  });

  it("do not degrade if the machine becomes three times as slow halfway", ({ expect }) => {
    const machine = (progress: number) => (progress < 0.5 ? 1 : 3);
    const { conclusions } = measure({ tier: "medium", ownMs: () => 1, machine });
    expect(conclusions).toMatchObject({ hasReference: true, degradations: [] });
  });

  it("do not degrade if another program ends that slowed down the reference most", ({ expect }) => {
    const { conclusions } = measure({
      tier: "medium",
      ownMs: (_, progress) => (progress < 0.5 ? 0.85 : 1),
      machine: (progress) => (progress < 0.5 ? 1.5 : 1),
    });
    expect(conclusions.degradations).toEqual([]);
  });

  it("degrade if their own time grows by a quarter, even while the machine speeds up", ({
    expect,
  }) => {
    const { conclusions } = measure({
      tier: "medium",
      ownMs: (pattern, progress) => (pattern === 1 ? 1 + progress / 4 : 1),
      machine: (progress) => 1.2 - progress / 10,
    });
    expect(conclusions.degradations).toMatchObject([
      { pattern: "session-store", cause: "requests" },
    ]);
  });
});
