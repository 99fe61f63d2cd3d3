import { describe, it } from "vitest";
import { buildOrder, countIntact, ORDER_COUNT } from "./orders.ts";

const all = (run: number) =>
  Array.from({ length: ORDER_COUNT }, (_, index) => buildOrder(index, run));

describe("countIntact", () => {
  it("counts all orders when a read returns what was written", ({ expect }) => {
    expect(countIntact(all(2), 2)).toBe(ORDER_COUNT);
  });

  it("does not count an order that is missing, or has the value of an earlier run", ({
    expect,
  }) => {
    const [, missing, ...rest] = all(2);
    expect(countIntact([buildOrder(0, 1), ...rest], 2)).toBe(ORDER_COUNT - 2);
    expect(missing?.key).toBe("order-00001");
  });
});
