import { it } from "vitest";
import { compareStores, comparisonTable } from "./store-comparison.ts";

it("the comparison loads both stores, and tells the object's CPU time from the caller's", {
  timeout: 120_000,
}, async ({ expect, signal }) => {
  const options = { keys: 1_000, rounds: 1, callsPerRound: 20, log: () => {}, signal };
  const [, , ...rows] = comparisonTable(await compareStores(options)).split("\n");
  const figureCounts = rows.map((row) => row.match(/\d (?:µs|ms|MiB) /g)?.length);
  expect(figureCounts).toEqual([4, 4, 4, 4, 4, 4, 2, 2, 2, 2]);
  expect(rows.at(-1)).toMatch(/^\| Disk(?:[ |]+[1-9]\d* MiB){2}/);
});
