import { describe, it } from "vitest";
import { CONSUMERS_MAX } from "../../shared/protocols/line-streams/limits.ts";
import { PLACEHOLDER_CONSUMER } from "../../shared/protocols/line-streams/reassign.ts";
import {
  DEAD_CONSUMERS_PER_ROUND_MAX,
  IDLE_CONSUMERS_MAX,
  nextDeathInMs,
  planHandovers,
} from "./dead-consumers.ts";

const NOW_MS = 1_000_000;
const GROUP = { visibilityMs: 1_000 };

function fieldsOf(consumers: Readonly<Record<string, readonly [held: number, idleMs: number]>>) {
  return new Map(
    Object.entries(consumers).flatMap(([name, [held, idleMs]]): [string, string][] => [
      [`c ${name}`, String(held)],
      [`s ${name}`, String(NOW_MS - idleMs)],
    ]),
  );
}

describe("the messages of a dead consumer", () => {
  it("go to the live consumer that holds the fewest, including those it just got", ({ expect }) => {
    const fields = fieldsOf({
      ann: [5, 0],
      bob: [3, 29_999],
      old: [4, 30_000],
      older: [1, 90_000],
    });
    expect(planHandovers(fields, GROUP, NOW_MS)).toEqual([
      { from: "old", to: "bob" },
      { from: "older", to: "ann" },
    ]);
  });

  it("are left unassigned when all consumers are dead", ({ expect }) => {
    const fields = fieldsOf({ ann: [1, 60_000], bob: [1, 60_000] });
    expect(planHandovers(fields, GROUP, NOW_MS)).toEqual([
      { from: "ann", to: PLACEHOLDER_CONSUMER },
      { from: "bob", to: PLACEHOLDER_CONSUMER },
    ]);
  });

  it("stay with a consumer whose visibility timeout is long", ({ expect }) => {
    const fields = fieldsOf({ ann: [1, 179_000] });
    expect(planHandovers(fields, { ...GROUP, visibilityMs: 60_000 }, NOW_MS)).toEqual([]);
  });

  it("are moved for a limited number of consumers in a round", ({ expect }) => {
    const many = Array.from(
      { length: DEAD_CONSUMERS_PER_ROUND_MAX + 1 },
      (_, i) => [`c${i}`, [0, 60_000]] as const,
    );
    expect(planHandovers(fieldsOf(Object.fromEntries(many)), GROUP, NOW_MS).length).toBe(
      DEAD_CONSUMERS_PER_ROUND_MAX,
    );
  });
});

describe("a dead consumer without messages", () => {
  const idle = (count: number) =>
    fieldsOf(
      Object.fromEntries(Array.from({ length: count }, (_, i) => [`c${i}`, [0, 60_000]] as const)),
    );

  it("is removed only when there are many", ({ expect }) => {
    expect(planHandovers(idle(IDLE_CONSUMERS_MAX), GROUP, NOW_MS)).toEqual([]);
    expect(planHandovers(idle(IDLE_CONSUMERS_MAX + 1), GROUP, NOW_MS).length).toBe(
      IDLE_CONSUMERS_MAX + 1,
    );
  });

  it("is removed before it blocks the slot of a new consumer", ({ expect }) => {
    const alive = Array.from({ length: CONSUMERS_MAX - 1 }, (_, i) => [`a${i}`, [1, 0]] as const);
    const fields = fieldsOf({ ...Object.fromEntries(alive), old: [0, 60_000] });
    expect(planHandovers(fields, GROUP, NOW_MS).map(({ from }) => from)).toEqual(["old"]);
  });
});

describe("the next round", () => {
  it("is due when the first live consumer could be dead, and never without a live consumer", ({
    expect,
  }) => {
    const fields = fieldsOf({ ann: [0, 10_000], bob: [1, 5_000], old: [0, 90_000] });
    expect(nextDeathInMs(fields, GROUP, NOW_MS)).toBe(20_000);
    expect(nextDeathInMs(fieldsOf({ old: [0, 30_000] }), GROUP, NOW_MS)).toBe(null);
  });

  it("is not due while all consumers are idle", ({ expect }) => {
    expect(nextDeathInMs(fieldsOf({ ann: [0, -600_000] }), GROUP, NOW_MS)).toBe(630_000);
  });
});
