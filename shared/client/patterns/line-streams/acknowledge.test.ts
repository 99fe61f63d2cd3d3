import { it } from "vitest";
import { acknowledger } from "./acknowledge.ts";
import { MessageLost } from "./held-messages.ts";

it("batches receipts that become ready while a request is in flight", async ({ expect }) => {
  const sent: (readonly string[])[] = [];
  const ack = async (receipts: readonly string[]) => {
    sent.push(receipts);
    await new Promise((resolve) => setTimeout(resolve, 5));
    const results = receipts.map((receipt) => ({
      receipt,
      status: receipt === "late" ? "stale" : "ok",
    }));
    return { data: { results } };
  };
  const acknowledge = acknowledger(ack);
  const first = ["a", "b"].map(acknowledge);
  await new Promise((resolve) => setTimeout(resolve, 1));
  const second = ["c", "late"].map(acknowledge);
  expect(await Promise.all([...first, ...second])).toEqual([
    null,
    null,
    null,
    expect.any(MessageLost),
  ]);
  expect(sent).toEqual([
    ["a", "b"],
    ["c", "late"],
  ]);
  expect(await acknowledge("e")).toBeNull();
});
