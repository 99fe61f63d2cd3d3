import { describe, it } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { deletePolicy, putPolicy, readPolicy } from "../policies.ts";
import { ALGORITHMS, definitionText, type PolicyDefinition } from "../policy.ts";
import { createCalls } from "./calls.ts";
import { createFixture, definitionOf, MONTH_MS } from "./fixture.ts";
import { itOnBothStores } from "./stores/both-stores.ts";

/** Windows follow the real clock, so a shorter one would end during some runs. */
const HOURLY = { limit: 3, windowMs: MONTH_MS } as const;
const WINDOWS = ALGORITHMS.filter((algorithm) => algorithm !== "gcra");

const { redis, direct } = useTestStores("redis");

function limiter() {
  const fixture = createFixture(redis);
  const calls = createCalls(fixture);
  const put = (name: string, definition: Partial<PolicyDefinition> = {}) =>
    putPolicy(fixture.request(), name, definitionOf({ ...HOURLY, ...definition }));
  return { fixture, calls, put, remove: (name: string) => deletePolicy(fixture.request(), name) };
}

describe("a policy that is deleted and created again", () => {
  for (const algorithm of ALGORITHMS) {
    itOnBothStores(`starts with no usage, each time (${algorithm})`, async ({ expect }) => {
      const { fixture, calls, put, remove } = limiter();
      await put("p", { algorithm });
      for (let time = 0; time < 3; time += 1) {
        expect(await calls.concurrentPasses("p", 5)).toBe(3);
        await remove("p");
        expect(await put("p", { algorithm })).toMatchObject({ kind: "created" });
      }
      const elsewhere = createCalls(fixture.newIsolate());
      expect(await elsewhere.check("p")).toMatchObject({ allowed: true, remaining: 2 });
      await put("p", { algorithm, onError: "open" });
      expect(await calls.check("p")).toMatchObject({ allowed: true, remaining: 1 });
    });
  }

  itOnBothStores(
    "starts with no usage when another algorithm had the name in between",
    async ({ expect }) => {
      const { calls, put, remove } = limiter();
      for (const algorithm of [...ALGORITHMS, ...ALGORITHMS]) {
        await put("p", { algorithm });
        expect(await calls.concurrentPasses("p", 5), algorithm).toBe(3);
        await remove("p");
      }
    },
  );

  it("leaves a marker for as long as its counters may exist", async ({ expect }) => {
    const { fixture, put, remove } = limiter();
    const lifeMs = async (definition: Partial<PolicyDefinition>) => {
      await put("p", definition);
      await remove("p");
      return await direct.pttl(fixture.keys.former("p"));
    };
    expect(await lifeMs({ algorithm: "gcra" })).toBe(-2);
    const bucket = { algorithm: "token-bucket", limit: 1, windowMs: 60_000, burst: 9 } as const;
    const bucketMs = await lifeMs(bucket);
    expect(bucketMs).toBeGreaterThan(600_000);
    expect(bucketMs).toBeLessThanOrEqual(610_000);
    const short = { algorithm: "fixed-window", limit: 1, windowMs: 1_000 } as const;
    expect(await lifeMs(short)).toBeGreaterThan(600_000);
  });
});

describe("a policy that the first release has stored", () => {
  it("keeps its counters, even when it is changed", async ({ expect }) => {
    const { fixture, calls, put } = limiter();
    const { keys } = fixture;
    const window = Math.floor(Date.now() / HOURLY.windowMs);
    const store = async (algorithm: PolicyDefinition["algorithm"]) => {
      const text = definitionText(definitionOf({ ...HOURLY, algorithm }));
      await direct.hset(keys.policies, algorithm, `1 ${text}`);
    };
    await direct.set(keys.revision, 4);
    for (const algorithm of ALGORITHMS) await store(algorithm);
    const level = `${2 * HOURLY.windowMs} ${Date.now()} 1 3 ${HOURLY.windowMs} 3 0`;
    await direct.set(keys.level("gcra", "ann"), level);
    await direct.set(`${keys.counters("fixed-window")}:ann:${window}`, 2);
    await direct.set(`${keys.counters("sliding-window")}:ann:${window}`, 2);
    const bucket = { refilledAt: Date.now(), tokens: 1 };
    await direct.hset(`${keys.counters("token-bucket")}:3%20ann`, bucket);
    for (const algorithm of ALGORITHMS) {
      expect(await put(algorithm, { algorithm }), algorithm).toMatchObject({ kind: "unchanged" });
      await put(algorithm, { algorithm, onError: "open" });
      expect(await calls.concurrentPasses(algorithm, 3), algorithm).toBe(1);
    }
  });
});

describe("the first release, which still runs during a deployment", () => {
  it("counts in the same place for a policy that has no predecessor", async ({ expect }) => {
    const { fixture, calls, put } = limiter();
    await put("gcra");
    await calls.check("gcra");
    const level = await direct.get(fixture.keys.level("gcra", "ann"));
    expect(level).toMatch(new RegExp(`^${HOURLY.windowMs} \\d+ 1 3 ${HOURLY.windowMs} 3 0$`));
    for (const algorithm of WINDOWS) {
      await put(algorithm, { algorithm });
      // The text has the first release's format, so both versions derive the same keys from it.
      const text = definitionText(definitionOf({ ...HOURLY, algorithm }));
      const revision = (await readPolicy(fixture.request(), algorithm))?.revision;
      expect(await direct.hget(fixture.keys.policies, algorithm)).toBe(`${revision} ${text}`);
    }
  });
});
