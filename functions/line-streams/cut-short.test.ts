import { it } from "vitest";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { repeatWhileCutShort } from "./cut-short.ts";

it.for([
  [undefined, 40],
  [1_000, 800],
] as const)(
  "a subrequest limit of %s allows %i steps",
  async ([subrequestLimit, expected], { expect }) => {
    const clock = () => 0;
    const attempts = {
      clock,
      deadline: deadlineAfter(clock, 1_000),
      random: clock,
      async sleep() {},
    };
    let steps = 0;
    const last = await repeatWhileCutShort(
      { attempts, subrequestLimit },
      async () => ++steps,
      () => true,
    );
    expect(last).toBe(expected);
  },
);
