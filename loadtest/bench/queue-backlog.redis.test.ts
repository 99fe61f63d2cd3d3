import { inject, it } from "vitest";
import { measureBacklogs } from "./queue-backlog.ts";

it("the queue benchmark drains a backlog in each setup", {
  tags: "exhaustive",
  timeout: 180_000,
}, async ({ expect, signal }) => {
  const table = await measureBacklogs(inject("redis"), {
    runs: 1,
    batches: 2,
    log: () => {},
    signal,
  });
  const rowOfFigures = expect.stringMatching(/(?: +[\d,]+ \|){4}$/);
  expect(table.split("\n").slice(2)).toEqual(Array(4).fill(rowOfFigures));
});
