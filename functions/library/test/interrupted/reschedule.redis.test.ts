/** The recipe "Reschedule or debounce a job", as it stands on its page, killed or overtaken after each step. */
import { expect, it } from "vitest";
import { type RunningRecipe, useQueueRecipe } from "./use-queue-recipe.ts";

const start = useQueueRecipe("delayed-jobs.md", { store: "reminders", topic: "due-reminders" });

const inDays = (days: number) => Date.now() + days * 86_400_000;

async function schedule(app: RunningRecipe, body: string, days = 1): Promise<void> {
  const at = new Date(inDays(days)).toISOString();
  const { status } = await app.call("PUT", `/reminders/dentist?at=${at}`, { body });
  expect(status).toBe(202);
}

const cancel = (app: RunningRecipe) => app.call("DELETE", "/reminders/dentist");
const sent = ({ received }: RunningRecipe) => received.map(({ body }) => body);

/** Runs the remaining jobs without waiting, and returns the reminders that were sent. */
async function finish(app: RunningRecipe): Promise<string[]> {
  await app.runTimers();
  expect((await app.store.list()).items).toEqual([]);
  return sent(app);
}

it("a moved job runs only at its new time, even if its old message was already sent", async () => {
  const app = await start();
  await schedule(app, "old");
  const old = await app.store.get<{ dueAt: number }>("ann/dentist");
  await app.crashAfter("store.set", () => schedule(app, "new", 3));
  await app.topic.send({ store: "reminders", key: "ann/dentist", at: old?.dueAt });
  await app.runTimers({ until: inDays(2) });
  expect(sent(app)).toEqual([]);
  expect(await finish(app)).toEqual(["new"]);
});

it.for([
  ["store.get", ["job"]],
  ["fetch", ["job", "job"]],
  ["store.read", ["job", "job"]],
  ["store.transaction", ["job"]],
] as const)(
  "the redelivery after a crash at %s makes it %j, under one key",
  async ([step, runs]) => {
    const app = await start();
    await schedule(app, "job");
    await app.crashAfter(step, () => app.sendTimers());
    expect(await finish(app)).toEqual(runs);
    expect(new Set(app.received.map(({ headers }) => headers["key"])).size).toBe(1);
  },
);

it.for(["fetch", "store.read"])(
  "a job that is moved after its run's %s runs again",
  async (step) => {
    const app = await start();
    await schedule(app, "old");
    app.pauseAfter(step, () => schedule(app, "new", 2));
    await app.runTimers();
    expect(await finish(app)).toEqual(["old", "new"]);
    expect(new Set(app.received.map(({ headers }) => headers["key"])).size).toBe(2);
  },
);

it("a job whose message is lost runs when its timer repeats, and so does a restored one", async () => {
  const app = await start();
  await schedule(app, "job");
  const restore = await app.backUp();
  await app.topic.send({ store: "reminders", key: "none", at: 0 });
  await app.settle();
  await app.topic.group("sender").pause();
  await app.sendTimers();
  await app.untilSent();
  await app.topic.destroy();
  await app.runTimers({ key: "ann/dentist" });
  expect(await finish(app)).toEqual(["job"]);
  await restore();
  expect(await finish(app)).toEqual(["job", "job"]);
});

it("a canceled job does not run, and an invalid time stores nothing", async () => {
  const app = await start();
  await schedule(app, "job");
  await cancel(app);
  for (const at of ["", "soon", "9999-01-01"])
    expect(await app.call("PUT", `/reminders/other?at=${at}`)).toMatchObject({ status: 400 });
  expect(await finish(app)).toEqual([]);
});
