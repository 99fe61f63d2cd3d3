import { describe, it } from "vitest";
import { stoppedTime } from "../../../local/testing/faults/stopped-time.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { checkByName } from "../check.ts";
import type { LimitStore } from "../context.ts";
import { createCalls } from "./calls.ts";
import { createFixture } from "./fixture.ts";
import { itOnBothStores, roundTrips } from "./stores/both-stores.ts";

const HOUR_MS = 3_600_000;

const { redis } = useTestStores("redis");

describe("a decision when the store has a newer policy", () => {
  const HOURLY = { limit: 10, windowMs: HOUR_MS, onError: "open" } as const;

  /** An isolate that has cached the older policy. */
  async function staleIsolate() {
    const fixture = createFixture(redis, { clock: stoppedTime().clock });
    const newer = createCalls(fixture);
    const policy = await newer.newPolicy(HOURLY);
    const stale = fixture.newIsolate();
    const ask = (key: string, cost: number) =>
      checkByName(stale.request(), [{ policy, key, cost }]);
    await ask("warm", 1);
    await newer.change(policy, { ...HOURLY, limit: 5, windowMs: 2 * HOUR_MS });
    await newer.check(policy);
    return { policy, stale, ask };
  }

  itOnBothStores("reports the newer policy, even in a cached rejection", async ({ expect }) => {
    const { policy, ask } = await staleIsolate();
    const named = { name: policy, limit: 5, windowMs: 2 * HOUR_MS };
    const rejected = { allowed: false, results: [{ policy: named, verdict: { limit: 5 } }] };
    expect(await ask("ann", 5)).toMatchObject(rejected);
    const again = async () => expect(await ask("ann", 5)).toMatchObject(rejected);
    expect([await roundTrips(redis, again), await roundTrips(redis, again)]).toEqual([1, 0]);
  });

  itOnBothStores("rejects a cost that the newer policy can never allow", async ({ expect }) => {
    const { ask } = await staleIsolate();
    const never = { kind: "cost_too_high", checkIndex: 0, costMax: 5 };
    expect(await ask("ann", 6)).toEqual(never);
    expect(await ask("ann", 6)).toEqual(never);
  });

  it("has one configured timeout for both round trips", async ({ expect }) => {
    const { policy, stale } = await staleIsolate();
    const access = { ...stale.request(), timeoutMs: 3_000 };
    const timeouts: unknown[] = [];
    // The first round trip takes almost all of the time, and the second hangs.
    redis.faults.add({ target: "main", kind: "hang", skip: 1 });
    const store: LimitStore = {
      ...access.store,
      run(step, call, timeout) {
        timeouts.push(timeout);
        return access.store.run(step, call, timeout).finally(() => stale.setAhead(2_950));
      },
    };
    const decision = await checkByName({ ...access, store }, [{ policy, key: "ann", cost: 1 }]);
    expect(decision).toMatchObject({ kind: "let_pass" });
    expect(timeouts).toMatchObject([{ timeoutMaxMs: 3_000 }, { timeoutMaxMs: 50 }]);
  });
});
