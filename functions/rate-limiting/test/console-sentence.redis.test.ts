import { it } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { POLICY, POLICY_DESCRIPTION } from "../../console/panels/rate-limiting/burst.ts";
import { evaluateLevels } from "../gcra.ts";
import { createFixture } from "./fixture.ts";

const { redis } = useTestStores("redis");

it("the policy of the console's demo matches its description", async ({ expect }) => {
  const reported = /may send (\d+) requests at once, and then one more every (\d+) seconds/.exec(
    POLICY_DESCRIPTION,
  );
  const [atOnce, everyMs] = [Number(reported?.[1]), Number(reported?.[2]) * 1000];
  let sinceMs = 0;
  const fixture = createFixture(redis, { storeClock: () => 1_800_000_000_000 + sinceMs });
  const rate = { ...POLICY, revision: 1, burst: POLICY.limit };
  const level = { key: "ben", level: fixture.keys.level("p", "ben"), rate };
  const pass = async (cost: number, atMs: number) => {
    sinceMs = atMs;
    const { store } = fixture.request();
    return (await evaluateLevels(store, [{ ...level, cost }], { charges: true })).allowed;
  };
  expect([await pass(atOnce, 0), await pass(1, 0)]).toEqual([true, false]);
  for (const atMs of [everyMs, 2 * everyMs]) {
    const passed = [await pass(1, atMs - 1), await pass(1, atMs), await pass(1, atMs)];
    expect(passed).toEqual([false, true, false]);
  }
});
