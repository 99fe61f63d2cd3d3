/** The recipe "Sell limited stock", as it stands on its page, killed after each step in turn. */
import { Response } from "miniflare";
import { expect, it } from "vitest";
import { type RunningRecipe, useQueueRecipe } from "./use-queue-recipe.ts";

const start = useQueueRecipe("limited-stock.md", { store: "sale", topic: "tickets" });

const buy = async (app: RunningRecipe, user = "ann") =>
  (await app.call("POST", "/buy", { user })).status;

it.for(["store.batch", "fetch"])(
  "the last ticket is sold once and emailed under its order's ID, despite a crash after %s",
  async (step) => {
    const app = await start();
    await app.store.set("stock", 1);
    await app.crashAfter(step, () => buy(app));
    expect([await buy(app), await buy(app, "bob")]).toEqual([200, 409]);
    await app.settle();
    const ids = new Set(app.received.map(({ headers }) => headers["key"]));
    expect([...ids].map((id) => ({ id, userId: "ann" }))).toEqual([
      await app.store.get("order:ann"),
    ]);
    expect(await app.topic.stats()).toMatchObject({ length: 1 });
    expect(await app.store.get("stock")).toBe(0);
  },
);

it("a crowd that clicks twice gets one email for each ticket, and one that failed is retried", async () => {
  const app = await start();
  await app.store.set("stock", 10);
  app.respond = () => new Response(null, { status: app.received.length === 1 ? 503 : 200 });
  const crowd = Array.from({ length: 40 }, (_, index) => `user-${index >> 1}`);
  const statuses = await Promise.all(crowd.map((user) => buy(app, user)));
  const buyers = crowd.filter((_, index) => statuses[index] === 201);
  await app.settle();
  expect(new Set(buyers).size).toBe(10);
  const [, ...emailed] = app.received.map(({ body }) => body);
  expect(emailed.toSorted()).toEqual(buyers.toSorted());
  expect(await app.store.get("stock")).toBe(0);
});
