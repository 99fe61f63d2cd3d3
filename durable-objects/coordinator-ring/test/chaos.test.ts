/**
 * @module
 * The ring in simulations full of failures. Each one depends only on its seed. `npm test` runs a few hundred. After a change
 * of the protocol, run ten thousand:
 *
 *     SEEDS=10000 npx vitest run durable-objects/coordinator-ring/test/chaos.test.ts
 */
import { describe, it } from "vitest";
import { findDetectingSeed, RUNS } from "../../../local/testing/bug-detection-rate.ts";
import { runSeed } from "../../../local/testing/runner/run-seed.ts";
import { findReadAfterExpiry, withExpiries } from "../../../shared/histories/expiry.ts";
import { checkLinearizable } from "../../../shared/histories/linearizability.ts";
import { registerModel } from "../../../shared/histories/register-model.ts";
import { type ChaosOptions, CLOCK_STEP_MS, runChaos } from "./chaos-ring.ts";
import {
  type DetectableBug,
  FAR_CLOCKS,
  type FaultyParts,
  FORGETS_REJECTIONS,
  PLANTED,
  PLANTED_EXPIRY,
  PLANTED_MOVES,
  PLANTED_ROLLBACKS,
  STEPPING_CLOCKS,
} from "./injected-bugs.ts";

const LONG_RUN_MS = 4 * 3_600_000;
const STEPS_MAX = 200_000;
/** A seed that exposes `FORGETS_REJECTIONS`. */
const REJECTED_AGAIN = 23;
/** A seed whose rollback must wait for a read that has reached a follower before the write did. */
const READ_BEFORE_COPY = 2_380;

/** Every run includes the seeds that expose the planted bugs, so it would find each of those bugs in the real code. */
function seedsOf(count: number, known: readonly number[]): readonly number[] {
  const first = Array.from({ length: count }, (_, at) => at + 1);
  return [...new Set([...first, ...known])];
}

const seedsIn = (planted: Readonly<Record<string, DetectableBug>>) =>
  Object.values(planted).map(({ seed }) => seed);

const SEEDS = seedsOf(RUNS, seedsIn(PLANTED));

async function judged(seed: number, planted: FaultyParts = {}, options?: ChaosOptions) {
  // Two clocks may differ in opposite directions.
  const apartMs = 2 * (planted.clockStepMs ?? CLOCK_STEP_MS) + 1;
  const ran = await runSeed(() => runChaos(seed, setImmediate, planted, options));
  const { history, epochs, isSettled, contradictions, rollbacks } = ran;
  const operations = withExpiries(history.operations(), apartMs);
  const result = checkLinearizable(registerModel, operations, { stepsMax: STEPS_MAX });
  const answered = operations.filter(({ ended }) => ended !== null).length;
  const late = findReadAfterExpiry(operations, apartMs);
  return { verdict: result, epochs, isSettled, answered, contradictions, late, rollbacks };
}

describe("a simulated ring with many failures", () => {
  it("stays linearizable, serves most calls, and repairs itself", {
    timeout: LONG_RUN_MS,
  }, async ({ expect }) => {
    let answered = 0;
    let epochs = 0;
    for (const seed of SEEDS) {
      const ran = await judged(seed);
      expect(ran.verdict, `seed ${seed}`).toEqual({ kind: "linearizable" });
      expect(ran.isSettled, `seed ${seed}`).toBe(true);
      expect(ran.rollbacks.detected, `seed ${seed}`).toBe(0);
      answered += ran.answered;
      epochs += ran.epochs;
    }
    expect(answered / SEEDS.length).toBeGreaterThan(30);
    expect(epochs / SEEDS.length).toBeGreaterThan(5);
  });
});

describe("a simulated ring with further failures", { tags: "exhaustive" }, () => {
  it("stays linearizable when clocks differ by more than a deadline", {
    timeout: LONG_RUN_MS,
  }, async ({ expect }) => {
    for (let seed = 1; seed <= RUNS / 3; seed += 1) {
      const { verdict: result } = await judged(seed, FAR_CLOCKS);
      expect(result, `seed ${seed}`).toEqual({ kind: "linearizable" });
    }
  });

  it("stays linearizable while isolates disagree about a node's address", {
    timeout: LONG_RUN_MS,
  }, async ({ expect }) => {
    for (const seed of seedsOf(RUNS / 2, seedsIn(PLANTED_MOVES))) {
      const { verdict: result, isSettled } = await judged(seed, {}, { hasMoves: true });
      expect([result, isSettled], `seed ${seed}`).toEqual([{ kind: "linearizable" }, true]);
    }
  });

  it("stays linearizable when nodes lose writes that the other nodes hold", {
    timeout: LONG_RUN_MS,
  }, async ({ expect }) => {
    const seeds = seedsOf(RUNS, [...seedsIn(PLANTED_ROLLBACKS), READ_BEFORE_COPY]);
    const total = { caused: 0, detected: 0 };
    for (const seed of seeds) {
      const options = { hasRollbacks: true, hasRepeats: seed % 3 === 1, hasExpiry: seed % 3 === 2 };
      const ran = await judged(seed, {}, options);
      expect([ran.verdict, ran.late, ran.contradictions, ran.isSettled], `seed ${seed}`).toEqual([
        { kind: "linearizable" },
        null,
        [],
        true,
      ]);
      total.caused += ran.rollbacks.caused;
      total.detected += ran.rollbacks.detected;
    }
    expect(total.caused / seeds.length).toBeGreaterThan(1);
    expect(total.detected / seeds.length).toBeGreaterThan(0.5);
  });

  it("returns the original result for a retried write, whichever node leads", {
    timeout: LONG_RUN_MS,
  }, async ({ expect }) => {
    for (const seed of seedsOf(RUNS / 3, [REJECTED_AGAIN])) {
      const { contradictions, verdict: result } = await judged(seed, {}, { hasRepeats: true });
      expect(contradictions, `seed ${seed}`).toEqual([]);
      // Retries are not in the history, so the checker would detect a retry that took effect.
      expect(result, `seed ${seed}`).toEqual({ kind: "linearizable" });
    }
  });

  it("never returns a value again once any reader has seen it expire", {
    timeout: LONG_RUN_MS,
  }, async ({ expect }) => {
    const seeds = seedsOf(RUNS, seedsIn(PLANTED_EXPIRY));
    for (const seed of seeds) {
      const clocks = seed % 2 === 0 ? {} : STEPPING_CLOCKS;
      const { verdict: result, late, isSettled } = await judged(seed, clocks, { hasExpiry: true });
      expect([result, late, isSettled], `seed ${seed}`).toEqual([
        { kind: "linearizable" },
        null,
        true,
      ]);
    }
  });

  it("finds a planted bug: a rejection that only its leader remembers", {
    timeout: LONG_RUN_MS,
  }, async ({ expect }) => {
    const shows = async (storm: number) => {
      const ran = await runChaos(storm, setImmediate, FORGETS_REJECTIONS, { hasRepeats: true });
      return ran.contradictions.length > 0;
    };
    const found = await findDetectingSeed(
      "a refusal that only its leader remembers",
      shows,
      REJECTED_AGAIN,
    );
    expect(found).not.toBeNull();
  });

  for (const [all, options] of [
    [PLANTED, {}],
    [PLANTED_EXPIRY, { hasExpiry: true }],
    [PLANTED_MOVES, { hasMoves: true }],
    [PLANTED_ROLLBACKS, { hasRollbacks: true }],
  ] as const) {
    for (const [name, { seed, planted, stalls = false }] of Object.entries<DetectableBug>(all)) {
      it(`finds a planted bug: ${name}`, { timeout: LONG_RUN_MS }, async ({ expect }) => {
        const shows = async (storm: number) => {
          const { verdict: result, late, isSettled } = await judged(storm, planted, options);
          return result.kind === "violation" || late !== null || (stalls && !isSettled);
        };
        expect(await findDetectingSeed(name, shows, seed)).not.toBeNull();
      });
    }
  }
});
