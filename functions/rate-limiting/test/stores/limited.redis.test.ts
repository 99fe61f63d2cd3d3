import { describe, it } from "vitest";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { hash32 } from "../../../../shared/kernel/encoding/hash32.ts";
import {
  KEYS_PER_SCAN,
  type ScanPosition,
} from "../../../../shared/protocols/rate-limiting/store-operations.ts";
import { buildLevel, evaluateLevels } from "../../gcra.ts";
import { parseCursor } from "../../http/schema.ts";
import { putPolicy } from "../../policies.ts";
import { type Policy, type PolicyDefinition, toQuotaDefinition } from "../../policy.ts";
import { type LimitedKey, listLimited } from "../../usage.ts";
import { createCalls } from "../calls.ts";
import { createFixture, definitionOf, type Fixture } from "../fixture.ts";
import { itOnBothStores, roundTrips } from "./both-stores.ts";

const { redis } = useTestStores("redis");

const HOUR_MS = 3_600_000;
const HOURLY = definitionOf({ limit: 2, windowMs: HOUR_MS });
const DAILY = toQuotaDefinition({ algorithm: "quota", limit: 2, period: "day", onError: "closed" });

async function stored(
  fixture: Fixture,
  name: string,
  definition: PolicyDefinition,
): Promise<Policy> {
  const put = await putPolicy(fixture.request(), name, definition);
  if (put.kind !== "created") throw new Error(`the policy is ${put.kind}`);
  return put.policy;
}

async function pagesOf(fixture: Fixture, policy: Policy): Promise<(readonly LimitedKey[])[]> {
  const pages: (readonly LimitedKey[])[] = [];
  for (let place: ScanPosition | null = parseCursor(""); place !== null;) {
    const { items, next } = await listLimited(
      fixture.request({ deadlineMs: 50_000 }),
      policy,
      place,
    );
    pages.push(items);
    place = next && parseCursor(`${next.part}.${next.after}`);
  }
  return pages;
}

const keysIn = (pages: (readonly LimitedKey[])[]) =>
  [...new Set(pages.flat().map(({ key }) => key))].sort();

describe("the list of limited keys", () => {
  for (const definition of [HOURLY, DAILY]) {
    itOnBothStores(
      `lists the keys that have used up this ${definition.algorithm}, until units refill`,
      async ({ expect }) => {
        let nowMs = Math.floor(Date.now() / (24 * HOUR_MS)) * 24 * HOUR_MS;
        const fixture = createFixture(redis, { storeClock: () => nowMs });
        const policy = await stored(fixture, "api", definition);
        await stored(fixture, "api-2", definition);
        const { check } = createCalls(fixture);
        const limited = ["ann", "ip:2001:db8::/64", "zoë * 100%"];
        for (const key of limited) await check("api", key, 2);
        await check("api", "bob");
        await check("api-2", "cy", 2);
        const pages = await pagesOf(fixture, policy);
        expect(pages).toHaveLength(1);
        expect(keysIn(pages)).toEqual(limited);
        const { resetMs, retryAfterMs } = await check("api", "ann");
        expect(pages[0]).toContainEqual({ key: "ann", resetMs, retryAfterMs });
        expect(await check("api", "bob")).toMatchObject({ allowed: true });
        nowMs += retryAfterMs;
        expect(await pagesOf(fixture, policy)).toEqual([[]]);
      },
    );
  }

  itOnBothStores("lists all of many keys, in bounded pages", async ({ expect }) => {
    const fixture = createFixture(redis);
    const policy = await stored(fixture, "api", HOURLY);
    const names = Array.from({ length: 50_000 }, (_, i) => `k.${i}`);
    // All in the last object, so that it is read in two parts.
    const keys = names.filter((key) => hash32(key) % 32 === 31).slice(0, 1.3 * KEYS_PER_SCAN);
    const access = fixture.request({ deadlineMs: 50_000 });
    const checks = keys.map((key) => ({ ...buildLevel(access, policy, key), cost: 2 }));
    await evaluateLevels(access.store, checks, { charges: true });
    const pages = await pagesOf(fixture, policy);
    expect(keysIn(pages)).toEqual(keys.sort());
    expect(pages.length).toBeGreaterThan(1);
  });

  it("stays below the Free plan's 50 subrequests per page in a large database", async ({
    expect,
  }) => {
    const fixture = createFixture(redis);
    const policy = await stored(fixture, "api", HOURLY);
    const access = fixture.request({ deadlineMs: 50_000 });
    for (let batch = 0; batch < 20; batch += 1) {
      const checks = Array.from({ length: KEYS_PER_SCAN }, (_, i) => ({
        ...buildLevel(access, policy, `${batch}.${i}`),
        cost: i === 0 ? 2 : 1,
      }));
      await evaluateLevels(access.store, checks, { charges: true });
    }
    const firstPage = () =>
      listLimited(fixture.request({ deadlineMs: 50_000 }), policy, parseCursor(""));
    await firstPage();
    expect(await roundTrips(redis, firstPage)).toBe(30);
    expect(keysIn(await pagesOf(fixture, policy))).toHaveLength(20);
  });
});
