/** The recipe "Run a recurring job for each user", as it stands on its page, killed under load and overtaken. */
import { Response } from "miniflare";
import { expect, it, vi } from "vitest";
import { type RunningRecipe, useQueueRecipe } from "./use-queue-recipe.ts";

const startRecipe = useQueueRecipe("recurring-jobs.md", { store: "digests" });

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const RETRY_MAX_MS = 10 * MINUTE_MS;
const KILLS = 10;
/** Nine o'clock in Tokyo, which has no daylight saving time. */
const NINE = Date.parse("2027-06-01T00:00Z");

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
    expect(await app.call("POST", "/cron")).toMatchObject({ status: 200 });
  }
}

/** Returns the scheduled time in the idempotency key of each of the user's runs. */
const runsOf = (app: RunningRecipe, user = "ann") =>
  app.received
    .filter(({ body }) => body === user)
    .map(({ headers }) => Number(headers["key"]?.replace(`${user}:`, "")));

/** A schedule without a due key has ended, and one with two has forked. */
async function expectOneDueKeyEach(app: RunningRecipe): Promise<void> {
  const schedules = await app.store.list<{ dueKey: string }>({ prefix: "schedule:" });
  const due = await app.store.list({ prefix: "due:" });
  expect(due.items.map(({ key, value }) => [`schedule:${value}`, key]).toSorted()).toEqual(
    schedules.items.map(({ key, value }) => [key, value.dueKey]).toSorted(),
  );
}

it("runs every schedule every day, through ten kills under load", async () => {
  const app = await start();
  const [steady, fickle] = [names("steady", 20), names("fickle", 6)];
  const days = Array.from({ length: KILLS }, (_, day) => NINE + day * DAY_MS);
  const steps = ["store.list", "store.entry", "store.batch", "fetch", "fetch"];
  for (const [day, nine] of days.entries()) {
    app.now = nine - HOUR_MS;
    const statuses = await Promise.all([...steady, ...fickle].map((user) => set(app, { user })));
    expect(new Set(statuses)).toEqual(new Set([204]));
    await app.crashAfter(`${steps[day % steps.length]}`, () =>
      Promise.all([
        trigger(app, nine),
        trigger(app, nine),
        ...fickle.map((user, at) => (at % 2 ? stop(app, user) : set(app, { user, time: "21:00" }))),
      ]),
    );
    await expectOneDueKeyEach(app);
    await trigger(app, nine + RETRY_MAX_MS);
    const runs = app.received.length;
    await trigger(app, nine + HOUR_MS);
    expect(app.received).toHaveLength(runs);
  }
  await expectOneDueKeyEach(app);
  for (const user of steady) expect([...new Set(runsOf(app, user))]).toEqual(days);
  const runs = steady.flatMap((user) => runsOf(app, user));
  expect(runs.length, "a kill must interrupt some runs").toBeGreaterThan(steady.length * KILLS);
});

it.for([
  ["store.list", [NINE, NINE + DAY_MS]],
  ["store.entry", [NINE, NINE + DAY_MS]],
  ["store.batch", [NINE, NINE + DAY_MS, NINE]],
  ["fetch", [NINE, NINE, NINE + DAY_MS]],
] as const)("a trigger that resumes a day late after %s moves nothing", async ([step, runs]) => {
  const app = await start();
  await set(app);
  app.pauseAfter(step, () => trigger(app, NINE + RETRY_MAX_MS, NINE + DAY_MS));
  await trigger(app, NINE);
  await expectOneDueKeyEach(app);
  await trigger(app, NINE + DAY_MS + HOUR_MS, NINE + 2 * DAY_MS);
  expect(runsOf(app)).toEqual([...runs, NINE + 2 * DAY_MS]);
});

it.for([
  ["store.entry", []],
  ["fetch", [NINE]],
] as const)("a change or stop after a run's %s wins", async ([step, started]) => {
  const app = await start();
  await set(app);
  app.pauseAfter(step, () => set(app, { time: "08:00" }));
  await trigger(app, NINE, NINE + HOUR_MS);
  expect(runsOf(app)).toEqual(started);
  await expectOneDueKeyEach(app);

  app.pauseAfter(step, () => stop(app));
  await trigger(app, NINE + DAY_MS - HOUR_MS, NINE + DAY_MS);
  expect(runsOf(app)).toEqual(started.flatMap((nine) => [nine, nine + DAY_MS - HOUR_MS]));
  expect((await app.store.list()).items).toEqual([]);
});

it("rejects invalid and overtaken changes, and keeps a due run if nothing changes", async () => {
  const app = await start();
  app.pauseAfter("store.entry", () => set(app));
  expect(await set(app, { time: "10:00" })).toBe(409);
  for (const time of ["", "9", "24:00", "09:60", "*:*"]) expect(await set(app, { time })).toBe(400);
  for (const zone of ["", "Tokyo"]) expect(await set(app, { zone })).toBe(400);
  app.now = NINE + MINUTE_MS;
  expect([await set(app, { zone: "asia/tokyo" }), await stop(app, "bob")]).toEqual([204, 204]);
  await expectOneDueKeyEach(app);
  await trigger(app, app.now);
  expect(runsOf(app)).toEqual([NINE]);
});

it("removes the due key of a schedule that was deleted by hand", async () => {
  const app = await start();
  await set(app);
  await app.store.delete("schedule:ann");
  await trigger(app, NINE);
  expect([app.received, (await app.store.list()).items]).toEqual([[], []]);
});

it("retries a run for six hours, continues after it, and skips what an outage missed", async () => {
  const app = await start();
  await set(app);
  app.respond = () => new Response(null, { status: 503 });
  await trigger(app, NINE, NINE + 5 * MINUTE_MS - 1, NINE + RETRY_MAX_MS, NINE + 6 * HOUR_MS);
  await trigger(app, NINE + 6 * HOUR_MS + RETRY_MAX_MS);
  expect(runsOf(app)).toEqual([NINE, NINE, NINE]);
  await expect.poll(() => app.errors).toContain("Skipping the overdue digests of ann");

  app.respond = () => new Response();
  const afterOutage = NINE + 5 * DAY_MS + HOUR_MS;
  await trigger(app, NINE + DAY_MS, afterOutage, afterOutage + MINUTE_MS, afterOutage + HOUR_MS);
  expect(runsOf(app).slice(3)).toEqual([NINE + DAY_MS, NINE + 5 * DAY_MS]);
});

it("starts 100 jobs with each trigger, oldest first", async () => {
  const app = await start();
  await set(app, { time: "09:01" });
  await Promise.all(names("user", 110).map((user) => set(app, { user })));
  await trigger(app, NINE + MINUTE_MS);
  expect([app.received.length, runsOf(app)]).toEqual([100, []]);
  await trigger(app, NINE + 2 * MINUTE_MS);
  expect([app.received.length, runsOf(app)]).toEqual([111, [NINE + MINUTE_MS]]);
});

it("stays within a mail provider's five calls a second, and ends before the next trigger", async () => {
  const app = await start();
  const users = names("user", 100);
  await Promise.all(users.map((user) => set(app, { user })));
  let [waits, waitedMs] = [0, 0];
  app.onWait = async (ms) => {
    waits += 1;
    await vi.waitUntil(() => app.received.length >= waits, { timeout: 30_000, interval: 5 });
    waitedMs += ms;
  };
  const sentAt: number[] = [];
  app.respond = () => {
    const isLimited = sentAt.filter((atMs) => atMs > waitedMs - 1_000).length >= 5;
    if (!isLimited) sentAt.push(waitedMs);
    return new Response(null, { status: isLimited ? 429 : 200 });
  };
  await trigger(app, NINE);
  expect([sentAt.length, waitedMs < MINUTE_MS]).toEqual([users.length, true]);
});

it.for([
  ["Europe/Berlin", "09:00", ["03-27T08:00", "03-28T07:00", "03-29T07:00"]],
  ["Europe/Berlin", "09:00", ["10-30T07:00", "10-31T08:00", "11-01T08:00"]],
  // These times are skipped in spring, or repeated in fall.
  ["Europe/Berlin", "02:30", ["03-27T01:30", "03-28T01:00", "03-29T00:30"]],
  ["Europe/Berlin", "02:30", ["10-30T00:30", "10-31T00:30", "11-01T01:30"]],
  ["America/New_York", "01:30", ["11-06T05:30", "11-07T05:30", "11-08T06:30"]],
  ["America/Nuuk", "23:30", ["03-27T01:30", "03-29T00:30"]],
] as const)("in %s, %s runs at %j UTC", async ([zone, time, expected]) => {
  const times = expected.map((each) => Date.parse(`2027-${each}Z`));
  const app = await start(Math.min(...times) - HOUR_MS);
  await set(app, { time, zone });
  for (const [index, at] of times.entries()) {
    await trigger(app, at - 1);
    expect(runsOf(app)).toEqual(times.slice(0, index));
    await trigger(app, at, at + HOUR_MS);
    expect(runsOf(app)).toEqual(times.slice(0, index + 1));
  }
});
