import { it } from "vitest";
import { spyOnLog } from "../../local/testing/spy-on-log.ts";
import { nearestLimit, warnIfNearlyFull } from "./size-limit.ts";
import { DEFAULT_SIZES, R2_SIZES } from "./size-settings.ts";

it.for([
  ["the Free plan", DEFAULT_SIZES, 0, 1e9, 1e9],
  ["the Paid plan", DEFAULT_SIZES, 2e9, 1e10, DEFAULT_SIZES.storeBytes],
  ["R2", R2_SIZES, 1e6, 1e9, R2_SIZES.storeBytes],
  ["R2 beside a nearly full database", R2_SIZES, 9e8, 1e9, 1e9],
] as const)(
  "reports the limit that applies with %s",
  ([, settings, sizeBytes, limitBytes, nearest], { expect }) => {
    expect(nearestLimit({ sizeBytes, limitBytes }, sizeBytes, settings).limitBytes).toBe(nearest);
  },
);

it("warns from 80% of the limit, and again as the store grows", ({ expect }) => {
  const warn = spyOnLog("warn");
  for (const sizeBytes of [799, 800, 801, 849, 850])
    warnIfNearlyFull({ name: "growing" }, { sizeBytes, limitBytes: 1_000 });
  expect(warn.mock.calls.map(([message]) => /\d+%/.exec(message)?.[0])).toEqual(["80%", "85%"]);
});
