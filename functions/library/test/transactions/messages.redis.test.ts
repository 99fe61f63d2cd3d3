/** The messages and timers of a transaction. */
import { expect, inject, it } from "vitest";
import { useStarted } from "../../../../local/testing/stores/use-test-stores.ts";
import type { Transaction } from "../../../../shared/client/index.ts";
import { startApp, uniqueName } from "../outbox/fixture.ts";

const HOUR_MS = 3_600_000;

const app = useStarted(
  () => startApp({ redis: inject("redis") }),
  (started) => started.stop(),
);

it("only the attempt that commits sends, to a topic of its own tenant", async () => {
  const [{ db, payloads }, topic] = [app.openStore("store", "acme"), "Orders é/1"];
  const payload = { run: 0 };
  await db.transaction(async (tx) => {
    payload.run += 1;
    await tx.get("order");
    if (payload.run === 1) await db.set("order", "changed");
    tx.set("order", "paid");
    tx.send({ topic, payload });
    payload.run += 10;
  });
  await app.settle();
  expect(await payloads(topic)).toEqual([{ run: 12 }]);
});

it("a timer outlives a later write, but not a delete or `timer: null`", async () => {
  const { db } = app.openStore();
  const timer = { topic: uniqueName(), at: Date.now() + HOUR_MS };
  await db.transaction((tx) => {
    for (const key of ["overwritten", "recreated", "canceled"]) tx.set(key, 1, { timer });
  });
  await db.transaction((tx) => {
    const at = new Date(timer.at);
    tx.set("new", 1, { timer: { ...timer, at } });
    at.setFullYear(2001);
    tx.delete("recreated");
    tx.set("canceled", 1, { timer: null });
    for (const key of ["overwritten", "recreated", "canceled", "new"]) tx.set(key, 2);
  });
  const { items } = await db.list();
  expect(items.map((item) => [item.key, item.timer])).toEqual([
    ["canceled", undefined],
    ["new", timer],
    ["overwritten", timer],
    ["recreated", undefined],
  ]);
});

it.for<[what: string, work: (tx: Transaction) => void]>([
  ["a message", (tx) => tx.send({ topic: "orders", payload: 1 })],
  ["a timer", (tx) => tx.set("b", 1, { timer: { topic: "orders", at: Date.now() } })],
])("%s needs the scope of the topics", async ([, work]) => {
  const { db, path } = app.openStore();
  const limited = app.client({ key: "store-only" }).store(path.store);
  await app.takeEvents();
  const transaction = limited.transaction((tx) => {
    tx.set("a", 1);
    work(tx);
  });
  await expect(transaction).rejects.toMatchObject({ code: "missing_scope" });
  expect((await app.takeEvents()).filter(({ method }) => method !== "alarm")).toEqual([]);
  expect(await db.get("a")).toBeNull();
});
