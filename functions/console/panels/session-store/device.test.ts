import { expect, it } from "vitest";
import { isCartCorrect, newDevice } from "./device.ts";

it("a cart is wrong if it lacks an acknowledged pen, or has one that was never added", () => {
  const device = { ...newDevice("phone", "", ""), pens: 10, unsure: 2 };
  const right = [9, 10, 12, 13].map((pens) => isCartCorrect(device, { a: 4, b: pens - 4 }));
  expect(right).toEqual([false, true, true, false]);
});
