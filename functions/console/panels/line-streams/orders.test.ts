import { describe, it } from "vitest";
import {
  applyPoll,
  countLost,
  heldBy,
  MISSED_POLLS_MAX,
  newOrder,
  type Orders,
  VISIBILITY_MS,
  withOrderChange,
} from "./orders.ts";

const sent = new Map([1, 2].map((number) => [number, newOrder(number, false)]));
const accepted = [1, 2].reduce<Orders>(
  (orders, number) => withOrderChange(orders, number, { partition: 0, dueMs: 10 }),
  sent,
);

const poll = (beganMs: number, numbers: readonly number[] = []) => ({
  by: "Ann",
  beganMs,
  endedMs: beganMs + 1,
  got: numbers.map((number) => ({ number, partition: 3, deliveries: 1 })),
});

const afterPolls = (orders: Orders, polls: number, one: ReturnType<typeof poll>) =>
  Array.from({ length: polls }).reduce<Orders>((before) => applyPoll(before, one), orders);

describe("an order", () => {
  it("is held by the worker that has received it", ({ expect }) => {
    const orders = applyPoll(accepted, poll(20, [1, 99]));
    expect(heldBy(orders, "Ann").map(({ number, partition }) => [number, partition])).toEqual([
      [1, 3],
    ]);
  });

  it("counts as lost when polls stop returning it", ({ expect }) => {
    expect(countLost(afterPolls(accepted, MISSED_POLLS_MAX - 1, poll(20)))).toBe(0);
    expect(countLost(afterPolls(accepted, MISSED_POLLS_MAX, poll(20)))).toBe(2);
    expect(countLost(afterPolls(accepted, MISSED_POLLS_MAX, poll(20, [1])))).toBe(1);
  });

  it("is not missed by a poll that came too early", ({ expect }) => {
    expect(countLost(afterPolls(sent, MISSED_POLLS_MAX, poll(20)))).toBe(0);
    expect(countLost(afterPolls(accepted, MISSED_POLLS_MAX, poll(9)))).toBe(0);
    const held = applyPoll(accepted, poll(20, [1, 2]));
    expect(countLost(afterPolls(held, MISSED_POLLS_MAX, poll(20 + VISIBILITY_MS)))).toBe(0);
    expect(countLost(afterPolls(held, MISSED_POLLS_MAX, poll(22 + VISIBILITY_MS)))).toBe(2);
  });

  it("is not lost when it is a dead letter", ({ expect }) => {
    const orders = withOrderChange(accepted, 1, { at: { kind: "dead", id: "1-1-0" } });
    expect(countLost(afterPolls(orders, MISSED_POLLS_MAX, poll(20)))).toBe(1);
  });
});
