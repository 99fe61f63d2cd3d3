import { inject, it } from "vitest";
import { compareTransactions } from "./transaction-comparison.ts";

it("the comparison of transactions and timers measures both subjects", {
  tags: "exhaustive",
  timeout: 180_000,
}, async ({ expect, signal }) => {
  const sizes = { rounds: 1, transfersPerCaller: 2, timerRounds: 1, dueTimers: 150, keys: 1_500 };
  const table = await compareTransactions(inject("redis"), { ...sizes, log: () => {}, signal });
  const [, , ...rows] = table.split("\n");
  expect(rows.map((row) => row.match(/\d \|/g)?.length)).toEqual([2, 2, 1, 1, 2, 2]);
  expect(rows[0]).toMatch(/ 2 \| +1 \|$/);
});
