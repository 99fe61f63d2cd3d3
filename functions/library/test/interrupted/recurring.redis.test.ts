/** The recipe "Run a recurring job for each user", as it stands on its page, killed under load and overtaken. */
import { Response } from "miniflare";
import { expect, it } from "vitest";
import { type RunningRecipe, useQueueRecipe } from "./use-queue-recipe.ts";

const startRecipe = useQueueRecipe("delayed-jobs.md", {
  store: "digest-schedules",
  topic: "due-digests",
});

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const KILLS = 4;
/** Nine o'clock in Tokyo, which has no daylight saving time. No timer falls due by itself before then. */
const NINE = (Math.floor(Date.now() / DAY_MS) + 2) * DAY_MS;

const names = (prefix: string, length: number) =>
  Array.from({ length }, (_, index) => `${prefix}-${index}`);

async function start(now = NINE - HOUR_MS): Promise<RunningRecipe> {
  return Object.assign(await startRecipe(), { now });
}

async function set(app: RunningRecipe, { user = "ann", time = "09:00", zone = "Asia/Tokyo" } = {}) {
  return (await app.call("PUT", `/digest?${new URLSearchParams({ time, zone })}`, { user })).status;
}

const stop = async (app: RunningRecipe, user = "ann") =>
  (await app.call("DELETE", "/digest", { user })).status;

async function trigger(app: RunningRecipe, ...times: number[]): Promise<void> {
  for (const time of times) {
    app.now = time;
    await app.runTimers({ until: time });
  }
}

/** Returns the scheduled time in the idempotency key of each of the user's runs. */
const runsOf = (app: RunningRecipe, user = "ann") =>
  app.received
    .filter(({ body }) => body === user)
    .map(({ headers }) => Number(headers["key"]?.replace(`${user}:`, "")));

it("runs every schedule every day, through kills under load", async () => {
  const app = await start();
  const [steady, fickle] = [names("steady", 20), names("fickle", 6)];
  const days = Array.from({ length: KILLS }, (_, day) => NINE + day * DAY_MS);
  const steps = ["store.get", "fetch", "store.read", "store.transaction"];
  for (const [day, nine] of days.entries()) {
    app.now = nine - HOUR_MS;
    const statuses = await Promise.all([...steady, ...fickle].map((user) => set(app, { user })));
    expect(new Set(statuses)).toEqual(new Set([204]));
    await app.crashAfter(`${steps[day]}`, () =>
      Promise.all([
        trigger(app, nine),
        ...fickle.map((user, at) => (at % 2 ? stop(app, user) : set(app, { user, time: "21:00" }))),
      ]),
    );
    await trigger(app, nine + HOUR_MS);
    const { items } = await app.store.list<{ runAt: number }>();
    expect(items.map(({ timer }) => timer?.at)).toEqual(items.map(({ value }) => value.runAt));
  }
  for (const user of steady) expect([...new Set(runsOf(app, user))]).toEqual(days);
  const runs = steady.flatMap((user) => runsOf(app, user));
  expect(runs.length, "a kill must interrupt some runs").toBeGreaterThan(steady.length * KILLS);
});

it.for(["fetch", "store.read"])(
  "a run that resumes a day late after %s moves nothing",
  async (step) => {
    const app = await start();
    await set(app);
    const nextRun = async () => (await app.store.get<{ runAt: number }>("ann"))?.runAt;
    app.pauseAfter(step, async () => {
      for (const day of [1, 2]) {
        await app.sendTimers({ key: "ann" });
        await expect.poll(nextRun).toBe(NINE + day * DAY_MS);
      }
    });
    await trigger(app, NINE, NINE + DAY_MS + HOUR_MS, NINE + 2 * DAY_MS);
    expect(runsOf(app)).toEqual([NINE, NINE, NINE + DAY_MS, NINE + 2 * DAY_MS]);
  },
);

it.for(["fetch", "store.read"])("a change or stop after a run's %s wins", async (step) => {
  const app = await start();
  await set(app);
  app.pauseAfter(step, () => set(app, { time: "08:00" }));
  await trigger(app, NINE, NINE + HOUR_MS);
  app.pauseAfter(step, () => stop(app));
  await trigger(app, NINE + DAY_MS - HOUR_MS, NINE + DAY_MS);
  expect(runsOf(app)).toEqual([NINE, NINE + DAY_MS - HOUR_MS]);
  expect((await app.store.list()).items).toEqual([]);
});

it("rejects invalid changes, keeps a due run if nothing changes, and ignores its late message", async () => {
  const app = await start();
  await set(app);
  for (const time of ["", "9", "24:00", "09:60", "*:*"]) expect(await set(app, { time })).toBe(400);
  for (const zone of ["", "Tokyo"]) expect(await set(app, { zone })).toBe(400);
  app.now = NINE + MINUTE_MS;
  expect([await set(app, { zone: "asia/tokyo" }), await stop(app, "bob")]).toEqual([204, 204]);
  await trigger(app, app.now);
  await app.topic.send({ store: "digest-schedules", key: "ann", at: NINE });
  await app.settle();
  expect(runsOf(app)).toEqual([NINE]);
});

it("skips what an outage or a restore has made six hours late, and continues", async () => {
  const app = await start();
  await set(app);
  const restore = await app.backUp();
  await trigger(app, NINE + 6 * HOUR_MS);
  await restore();
  const later = NINE + 5 * DAY_MS + HOUR_MS;
  await trigger(app, later, later, later + HOUR_MS);
  expect(runsOf(app)).toEqual([NINE, NINE + 5 * DAY_MS]);
  await expect.poll(() => app.errors).toContain("Skipping the overdue digests of ann");
});

it.for([
  ["Europe/Berlin", "09:00", ["03-28T08:00", "03-29T07:00", "03-30T07:00"]],
  ["Europe/Berlin", "09:00", ["10-24T07:00", "10-25T08:00", "10-26T08:00"]],
  // These times are skipped in spring, or repeated in fall.
  ["Europe/Berlin", "02:30", ["03-28T01:30", "03-29T01:00", "03-30T00:30"]],
  ["Europe/Berlin", "02:30", ["10-24T00:30", "10-25T00:30", "10-26T01:30"]],
  ["America/New_York", "01:30", ["10-31T05:30", "11-01T05:30", "11-02T06:30"]],
  ["America/Nuuk", "23:30", ["03-28T01:30", "03-30T00:30"]],
] as const)("in %s, %s runs at %j UTC", async ([zone, time, expected]) => {
  const times = expected.map((each) => Date.parse(`2026-${each}Z`));
  // For the store, these days are past, so each run follows the last at once, until one fails.
  const app = await start(Math.min(...times) - HOUR_MS);
  app.respond = () =>
    new Response(null, { status: app.received.length < times.length ? 200 : 503 });
  await set(app, { time, zone });
  await expect.poll(() => [...new Set(runsOf(app))]).toEqual(times);
});
