/**
 * Draws lives of an app, and plays them on a real Redis and real Durable Objects, with traffic after every step.
 * `LIVES=20 PROPERTY_SEED=7 npm test -- app-life` plays more, and others.
 */
import * as fc from "fast-check";
import { it } from "vitest";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { useTestStores } from "../stores/use-test-stores.ts";
import { createTempDir } from "../temp-dir.ts";
import { type Change, Life, type Picker } from "./life.ts";

const LIVES = Number(process.env["LIVES"] ?? 2);

const { redis, direct } = useTestStores("redis");

type Step = (life: Life, pick: Picker) => Promise<void>;

function drawChange(pick: Picker, removes = pick([0, 1, 1]), adds = pick([0, 1, 1])): Change {
  return { removes, adds, changesNumbers: removes + adds === 0 || pick([false, true]) };
}

const deploy =
  (removes: number, adds: number): Step =>
  (life, pick) =>
    life.deploy(drawChange(pick, removes, adds));

/** Every life has all of these, in its own order. */
const STEPS: readonly Step[] = [
  deploy(0, 0),
  deploy(0, 1),
  deploy(1, 0),
  deploy(1, 1),
  deploy(1, 1),
  (life, pick) => life.deploy(drawChange(pick, pick([1, 2]), pick([1, 2]))),
  (life, pick) => life.deployGradually(drawChange(pick, 1, 1), { isAborted: pick([false, true]) }),
  (life, pick) => life.deployGradually(drawChange(pick), { isAborted: pick([false, true]) }),
  (life) => life.rollBack(),
  (life) => life.rollBack(),
  (life) => life.changeSettings(),
  (life) => life.changeSettings(),
  (life) => life.pause(),
  (life) => life.recover(),
  (life) => life.backUp(),
  (life) => life.merge(),
  async (life) => {
    await life.loseRedis();
    await life.check();
    await life.merge();
  },
];

/** The lives take turns with these, so that the first two have each algorithm and each store. */
const POLICIES = [
  { algorithm: "gcra", policyStore: "redis" },
  { algorithm: "token-bucket", policyStore: "durable-objects" },
  { algorithm: "gcra", policyStore: "durable-objects" },
  { algorithm: "token-bucket", policyStore: "redis" },
] as const;

const drawn = await fc.sample<{ steps: Step[]; seed: number }>(
  fc.record({
    steps: fc.shuffledSubarray([...STEPS], { minLength: STEPS.length }),
    seed: fc.nat(),
  }),
  { numRuns: LIVES, plugins: [fc.unbiased()] },
);
const lives = drawn.map((life, n) => ({
  ...life,
  ...(POLICIES[n % POLICIES.length] ?? POLICIES[0]),
}));

// A life takes seconds, so a failure is not shrunk. Its message has the steps that led to it.
it.for(lives)(
  "an app behaves like its model through life %#",
  { timeout: 600_000 },
  async ({ steps, seed, ...settings }, { onTestFinished }) => {
    const random = seededRandom(seed);
    const pick: Picker = (choices) => choices[Math.floor(random() * choices.length)] as never;
    const flushRedis = () => direct.flushall();
    await flushRedis();
    const life = new Life({ ...settings, redis, folder: createTempDir(), pick, flushRedis });
    onTestFinished(() => life.stop());
    const opening: Step[] = [() => life.start(), deploy(0, 1), () => life.backUp()];
    // The leftovers show only while a handler runs.
    const ending: Step[] = [deploy(0, 1), () => life.recover()];
    try {
      for (const step of [...opening, ...steps, ...ending]) {
        await step(life, pick);
        await life.check();
      }
      await life.checkLeftovers();
    } catch (cause) {
      const story = [JSON.stringify(settings), ...life.history].join("\n");
      throw new Error(`The app differs from its model after these steps:\n${story}`, { cause });
    }
  },
);
