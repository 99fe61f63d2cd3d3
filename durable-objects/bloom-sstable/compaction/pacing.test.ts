import { it } from "vitest";
import { createPause } from "./pacing.ts";

it.for([
  ["after each slice if no write waits", false, 1, 64],
  ["after 32 slices if it is urgent", true, 1, 2],
  ["sooner if its slices are large", true, 8, 16],
] as const)("background work yields %s", async ([, isUrgent, slices, expected], { expect }) => {
  let yields = 0;
  const sleep = async () => {
    yields += 1;
  };
  const pause = createPause(sleep, () => isUrgent);
  for (let at = 0; at < 64; at += 1) await pause(slices);
  expect(yields).toBe(expected);
});
