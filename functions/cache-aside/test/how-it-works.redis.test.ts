/**
 * @module
 * Plays through the example under "How it works" in `../README.md`, with the same steps and values.
 */
import { inject, it, vi } from "vitest";
import { inOtherIsolate } from "../../../shared/testing/other-isolate.ts";
import { patternsOf } from "../../library/patterns-of.ts";
import { cacheAside } from "../index.ts";

it("does not cache a price that was loaded before an invalidation", async ({ expect }) => {
  const { url, token } = inject("redis");
  const tenant = crypto.randomUUID();
  const newIsolate = () =>
    patternsOf(cacheAside)(
      inOtherIsolate({ UPSTASH_REDIS_REST_URL: url, UPSTASH_REDIS_REST_TOKEN: token }),
      { tenant },
    );
  let price = 12;

  // 1. Ann misses, and gets the lease.
  const annsPrice = await newIsolate().cached("price-mug", async () => {
    // 2. She reads 12. Before that reaches her Worker...
    const loaded = price;
    // 3. ...Bob changes the price.
    price = 15;
    await newIsolate().forget("price-mug");
    return loaded;
  });

  // 4. Her own call still returns 12.
  expect(annsPrice).toBe(12);

  // 5. The next reader loads 15, and the one after that finds it cached.
  const load = vi.fn(() => price);
  expect(await newIsolate().cached("price-mug", load)).toBe(15);
  expect(await newIsolate().cached("price-mug", load)).toBe(15);
  expect(load).toHaveBeenCalledOnce();
});
