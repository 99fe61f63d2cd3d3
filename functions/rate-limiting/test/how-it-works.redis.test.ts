/**
 * @module
 * Plays through the example under "How it works" in `../README.md`, with the same steps and values.
 */
import { inject } from "vitest";
import { evaluateLevels } from "../gcra.ts";
import { createFixture } from "./fixture.ts";
import { itOnBothStores } from "./stores/both-stores.ts";

const NOON_MS = Date.UTC(2030, 0, 1, 12);
const rate = { revision: 1, limit: 5, windowMs: 60_000, burst: 5 };

itOnBothStores("restores capacity gradually, and not when a minute begins", async ({ expect }) => {
  let nowMs = NOON_MS;
  const fixture = createFixture(inject("redis"), { storeClock: () => nowMs });
  const check = { key: "ann", level: fixture.keys.level("api", "ann"), rate, cost: 1 };
  const checkAt = async (second: number) => {
    nowMs = NOON_MS + second * 1_000;
    return (await evaluateLevels(fixture.request().store, [check], { charges: true })).verdicts[0];
  };

  // 1. At 12:00:57, five requests fill the bucket.
  for (const remaining of [4, 3, 2, 1, 0]) {
    expect(await checkAt(57)).toMatchObject({ allowed: true, remaining });
  }

  // 2. At 12:01:03, only half a unit has drained.
  expect(await checkAt(63)).toMatchObject({ allowed: false, retryAfterMs: 6_000 });

  // 3. At 12:01:09, one of two concurrent requests fits.
  const both = await Promise.all([checkAt(69), checkAt(69)]);
  expect(both).toContainEqual(expect.objectContaining({ allowed: true }));
  expect(both).toContainEqual(expect.objectContaining({ allowed: false, retryAfterMs: 12_000 }));

  // 4. At 12:02:09, the bucket is empty again.
  expect(await checkAt(129)).toMatchObject({ allowed: true, remaining: 4 });
  // Another minute of waiting earns nothing, because the level stops at 0.
  expect(await checkAt(189)).toMatchObject({ allowed: true, remaining: 4 });
});
