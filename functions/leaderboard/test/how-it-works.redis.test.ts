/**
 * @module
 * Plays through the example under "How it works" in `../README.md`, with the same steps and values.
 */
import { inject, it } from "vitest";
import { ALL_TIME } from "../redis/keys.ts";
import { createCalls, withIdempotencyKey } from "./calls.ts";
import { createFixture } from "./fixture.ts";

it("ranks the first to reach a score higher, and counts a retry once", async ({ expect }) => {
  const fixture = createFixture(inject("redis"));
  const { newBoard, submit, standings } = createCalls(fixture);
  const board = await newBoard({ mode: "increment", tie: "earliest" });

  // 1. Ann scores 30.
  expect(await submit(board, [["ann", 30]])).toMatchObject({ results: [{ rank: 1 }] });

  // 2. Bob overtakes her.
  await submit(board, [["bob", 50]]);
  expect(await standings(board)).toEqual(["bob 50", "ann 30"]);

  // 3. Ann ties with him, and stays second.
  const addTwenty = () => submit(board, [["ann", 20]], withIdempotencyKey("match-3"));
  const results = [{ score: 50, rank: 2 }];
  expect(await addTwenty()).toMatchObject({ results, isReplay: false });

  // 4. A retry changes nothing.
  expect(await addTwenty()).toMatchObject({ results, isReplay: true });
  const ranking = fixture.keys(board).ranking(ALL_TIME);
  const stored = await fixture.inspect().command(["ZRANGE", ranking, 0, -1, "WITHSCORES"]);
  expect(stored).toEqual(["0000000000000002:bob", "-50", "0000000000000003:ann", "-50"]);
});
