import { describe } from "vitest";
import { useDirectRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import { evaluateLevels } from "../../gcra.ts";
import { createFixture, storeOverride } from "../fixture.ts";
import { itOnBothStores } from "../stores/both-stores.ts";
import { createOracle, type OracleCheck } from "./oracle.ts";

/** `STEPS=100000 npx vitest run functions/rate-limiting/test/oracle --testTimeout 0` for the long run. */
const CHECKS = Number(process.env["STEPS"] ?? 8_000);
const LANES = 8;
const KEYS = 40;
const CHECKS_MAX = 8;

const POLICIES = [
  { limit: 1, windowMs: 1_000, burst: 1 },
  { limit: 7, windowMs: 1_000, burst: 3 },
  { limit: 100, windowMs: 60_000, burst: 100 },
  { limit: 3, windowMs: 7, burst: 50 },
  { limit: 999_983, windowMs: 2_678_400_000, burst: 1_000_000 },
  { limit: 1_000_000, windowMs: 1, burst: 1 },
  // At the limits of exact arithmetic.
  { limit: 7, windowMs: 60_001, burst: 149_997_500_034 },
  { limit: 999_999_999_999_989, windowMs: 4, burst: 999_999_999_999_999 },
];

const redis = useDirectRedis();

/** Runs one lane and lists where it differs from the oracle. Each lane has its own keys. */
async function runLane(
  lane: number,
  checks: number,
): Promise<{ differences: unknown[]; passed: number }> {
  const random = seededRandom(lane);
  const upTo = (n: number) => Math.floor(random() * n);
  const oracle = createOracle();
  let nowMs = 1_700_000_000_000;
  const fixture = createFixture(redis, { storeClock: () => nowMs });
  const differences: unknown[] = [];
  let passed = 0;
  for (let done = 0; done < checks;) {
    nowMs += [0, 0, 1, 5, 300, 40_000][upTo(6)] ?? 0;
    const chosen = new Set(Array.from({ length: 1 + upTo(CHECKS_MAX) }, () => upTo(KEYS)));
    const asked = [...chosen].map((key): OracleCheck => {
      const policy = POLICIES[key % POLICIES.length] ?? { limit: 1, windowMs: 1, burst: 1 };
      const cost = random() < 0.5 ? 1 : 1 + upTo(policy.burst);
      return { id: `${key}`, policy, cost };
    });
    const { allowed, verdicts } = await evaluateLevels(
      fixture.request().store,
      asked.map(({ id, policy, cost }) => ({
        // The keys are in two objects, so that most checks span both.
        key: Number(id) % 2 === 0 ? "ann" : "acme",
        level: fixture.keys.level("trace", id),
        rate: { revision: 1, ...policy },
        cost,
      })),
      { charges: true },
    );
    const found = { allowed, verdicts: verdicts.map(({ limit: _, ...rest }) => rest) };
    const expected = oracle.judge(asked, nowMs);
    if (JSON.stringify(found) !== JSON.stringify(expected)) {
      differences.push({ nowMs, asked, found, expected });
    }
    passed += allowed ? asked.length : 0;
    done += asked.length;
  }
  return { differences, passed };
}

describe("the generic cell rate algorithm", () => {
  itOnBothStores(
    "equals the textbook version in exact integers over random checks, some of several policies",
    async ({ expect }) => {
      const checks = storeOverride.objects ? CHECKS / 5 : CHECKS;
      const lanes = await Promise.all(
        Array.from({ length: LANES }, (_, lane) => runLane(lane, checks / LANES)),
      );
      expect(lanes.flatMap(({ differences }) => differences).slice(0, 3)).toEqual([]);
      const passed = lanes.reduce((sum, lane) => sum + lane.passed, 0);
      expect(passed).toBeGreaterThan(checks / 10);
      expect(passed).toBeLessThan(checks * 0.9);
    },
  );
});
