/** The recipe "Reschedule or debounce a job", as it stands on its page, killed or overtaken after each step. */
import { expect, it } from "vitest";
import { type RunningRecipe, useQueueRecipe } from "./use-queue-recipe.ts";

const start = useQueueRecipe("reschedule-jobs.md", { store: "schedule", topic: "due-reminders" });

async function schedule(app: RunningRecipe, body: string, days = 1): Promise<void> {
  const at = new Date(Date.now() + days * 86_400_000).toISOString();
  expect(await app.call("PUT", `/reminders/dentist?at=${at}`, { body })).toMatchObject({
    status: 202,
  });
}

async function deliverDelayed(app: RunningRecipe): Promise<void> {
  for (const message of (await app.topic.delayed()).messages) await app.topic.deliverNow(message);
}

/** Runs all messages without their delays, and returns the reminders that were sent. */
async function finish(app: RunningRecipe): Promise<string[]> {
  await app.settle();
  await deliverDelayed(app);
  await app.settle();
  expect((await app.store.list()).items).toEqual([]);
  expect((await app.topic.group("sender").deadLetters()).deadLetters).toEqual([]);
  return app.received.map(({ body }) => body);
}

it.for([
  ["store.get", "old"],
  ["store.batch", "new"],
  ["topic.send", "new"],
  ["topic.cancel", "new"],
  ["store.delete", "new"],
] as const)("a change that crashes after %s leaves only the %s job", async ([step, winner]) => {
  const app = await start();
  await schedule(app, "old");
  await app.crashAfter(step, () => schedule(app, "new", 2));
  await app.settle();
  expect((await app.topic.delayed()).messages).toHaveLength(1);
  expect(await finish(app)).toEqual([winner]);
});

it.for(["store.batch", "topic.send"])(
  "a row left by a crash after %s does not undo a later change",
  async (step) => {
    const app = await start();
    await app.crashAfter(step, () => schedule(app, "old"));
    await schedule(app, "new", 2);
    await app.settle();
    // The old revision's message, if any, must not run the job a day early.
    for (const message of (await app.topic.delayed()).messages.slice(0, -1))
      await app.topic.deliverNow(message);
    await app.settle();
    expect(app.received).toEqual([]);
    expect(await finish(app)).toEqual(["new"]);
  },
);

it.for([
  ["store.entry", ["job"]],
  ["fetch", ["job", "job"]],
  ["store.delete", ["job"]],
] as const)(
  "the redelivery after a crash at %s makes it %j, under one key",
  async ([step, sent]) => {
    const app = await start();
    await schedule(app, "job");
    await app.crashAfter(step, () => deliverDelayed(app));
    expect(await finish(app)).toEqual(sent);
    expect(new Set(app.received.map(({ headers }) => headers["key"])).size).toBe(1);
  },
);

it("a job that is rescheduled while it runs keeps its new revision", async () => {
  const app = await start();
  await schedule(app, "old");
  app.pauseAfter("fetch", () => schedule(app, "new"));
  await deliverDelayed(app);
  await expect.poll(async () => (await app.topic.delayed()).messages).toHaveLength(1);
  expect(await finish(app)).toEqual(["old", "new"]);
});

it("of two overlapping changes, the later batch wins", async () => {
  const app = await start();
  app.pauseAfter("store.get", () => schedule(app, "fast"));
  await schedule(app, "slow");
  expect(await finish(app)).toEqual(["slow"]);
});

it.for([
  ["store.get", ["job"]],
  ["store.delete", []],
] as const)("a cancellation that crashes after %s sends %j", async ([step, sent]) => {
  const app = await start();
  await schedule(app, "job");
  await app.crashAfter(step, () => app.call("DELETE", "/reminders/dentist"));
  expect(await finish(app)).toEqual(sent);
});

it("a canceled job does not run, and an invalid time stores nothing", async () => {
  const app = await start();
  await schedule(app, "job");
  await app.call("DELETE", "/reminders/dentist");
  expect((await app.topic.delayed()).messages).toEqual([]);
  for (const at of ["", "soon", "9999-01-01"])
    expect(await app.call("PUT", `/reminders/other?at=${at}`)).toMatchObject({ status: 400 });
  expect(await finish(app)).toEqual([]);
});
