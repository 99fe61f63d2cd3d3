import { it } from "vitest";
import { waitForLoader } from "./read.ts";

it("a read that waits 10 s for another read stays within the subrequests of the Workers Free plan", async ({
  expect,
}) => {
  let nowMs = 0;
  const deadline = { expiresAtMs: 10_000, remainingMs: () => 10_000 - nowMs };
  /** Each Redis call takes 5 ms. */
  const sleep = async (ms: number) => {
    nowMs += ms + 5;
  };
  const random = () => 0.3;
  const attempts = { deadline, clock: () => nowMs, random, sleep };
  let polls = 0;
  while (await waitForLoader({ attempts, random }, polls)) polls += 1;
  expect(polls).toBeLessThan(45);
});
