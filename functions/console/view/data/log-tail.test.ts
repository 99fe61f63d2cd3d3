import { it } from "vitest";
import { loadLatest } from "./log-tail.ts";

it("the latest entries of a long log are those at its end", async ({ expect }) => {
  const log = Array.from({ length: 2_010 }, (_, index) => index + 1);
  const { data: latest = [] } = await loadLatest(
    async ({ after, limit }) => {
      const entries = log.filter((entry) => entry > after).slice(0, limit);
      return { data: { entries, next: entries.at(-1) ?? after } };
    },
    ({ entries }) => entries,
  );
  expect([latest.length, latest[0], latest.at(-1)]).toEqual([50, 2_010, 1_961]);
});
