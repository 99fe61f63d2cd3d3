/** The recipe "Run a job later", as it stands on its page, killed or overtaken after each step. */
import { expect, it } from "vitest";
import { type RunningRecipe, useQueueRecipe } from "./use-queue-recipe.ts";

const startRecipe = useQueueRecipe("delayed-jobs.md", { store: "concert", topic: "expired-seats" });

const HOLD_MS = 600_000;

async function start(seats = 5): Promise<RunningRecipe> {
  const app = Object.assign(await startRecipe(), { now: Date.now() });
  await app.store.set("seats", seats);
  return app;
}

const post = async (app: RunningRecipe, path: string, user = "ann") =>
  (await app.call("POST", path, { user })).status;
const seatsLeft = (app: RunningRecipe) => app.store.get("seats");

it.for(["store.read", "store.transaction"])(
  "releases a hold once and on time, if the Worker dies after each %s",
  async (step) => {
    const app = await start();
    await app.crashAfter(step, () => post(app, "/hold"));
    expect(await post(app, "/hold")).toBe(step === "store.read" ? 201 : 200);
    await app.runTimers({ until: app.now + HOLD_MS - 1 });
    expect(await seatsLeft(app)).toBe(4);
    await app.crashAfter(step, () => app.sendTimers({ until: app.now + HOLD_MS }));
    await app.settle();
    expect(await post(app, "/book")).toBe(409);
    expect((await app.store.list()).items).toMatchObject([{ key: "seats", value: 5 }]);
  },
);

it("releases neither a newer hold nor a booked seat for a late message", async () => {
  const app = await start();
  await post(app, "/hold");
  await app.runTimers();
  const { messages } = await app.topic.retained();
  expect(messages).toHaveLength(1);
  app.now += HOLD_MS;
  for (const path of ["/hold", "/book"]) {
    expect(await post(app, path)).toBeLessThan(300);
    await app.topic.send(messages[0]?.payload);
    await app.settle();
    expect(await seatsLeft(app)).toBe(4);
  }
  expect(await app.sendTimers()).toBe(0);
  expect([await post(app, "/book"), await post(app, "/hold")]).toEqual([200, 200]);
});

it("either books a seat or releases it, whichever commits first", async () => {
  const app = await start();
  await post(app, "/hold");
  app.pauseAfter("store.read", () => app.runTimers());
  expect([await post(app, "/book"), await seatsLeft(app)]).toEqual([409, 5]);

  await post(app, "/hold", "bob");
  app.pauseAfter("store.read", () => post(app, "/book", "bob"));
  await app.runTimers();
  expect([await app.store.get("seat:bob"), await seatsLeft(app)]).toEqual([{ state: "booked" }, 4]);
});

it("sells no more seats than it has, and releases a backup's holds after a restore", async () => {
  const app = await start(20);
  const users = Array.from({ length: 30 }, (_, index) => `user-${index}`);
  const statuses = await Promise.all(users.map((user) => post(app, "/hold", user)));
  const holders = users.filter((_, index) => statuses[index] === 201);
  expect([holders.length, new Set(statuses)]).toEqual([20, new Set([201, 409])]);
  await Promise.all(holders.slice(0, 5).map((user) => post(app, "/book", user)));
  const restore = await app.backUp();
  await app.runTimers();
  expect(await seatsLeft(app)).toBe(15);
  await restore();
  expect(await seatsLeft(app)).toBe(0);
  await app.runTimers();
  expect(await seatsLeft(app)).toBe(15);
});
