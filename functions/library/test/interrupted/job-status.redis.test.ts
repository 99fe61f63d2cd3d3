/** The recipe "Track a job's status and result", as it stands on its page, killed under load and overtaken. */
import { Response } from "miniflare";
import { expect, it } from "vitest";
import { type RunningRecipe, useQueueRecipe } from "./use-queue-recipe.ts";

const startRecipe = useQueueRecipe("job-status.md", {
  store: "export-jobs",
  topic: "requested-exports",
});

const HOUR_MS = 3_600_000;
const WEEK_MS = 168 * HOUR_MS;
const DEADLINE_MS = 2 * HOUR_MS;
const KILLS = 10;
const NO_DATA = { state: "failed", reason: "You have no data" };
const GAVE_UP = { state: "failed", reason: "Something went wrong" };
const TOO_LONG = { state: "failed", reason: "The export took too long" };

type JobRef = { userId: string; id: string };
type Status = { state: string };

const done = (run: number) => ({ state: "done", result: `file-${run}` });
const isFinished = ({ state }: Status) => state === "done" || state === "failed";

/** Every run has a different result, so that an overwritten one shows. */
async function start(): Promise<RunningRecipe> {
  const app = await startRecipe();
  app.now = Date.now();
  app.respond = (url) => {
    if (url.includes("/broken")) return new Response("password=secret", { status: 400 });
    return Response.json(url.includes("/empty") ? NO_DATA : done(app.received.length));
  };
  return app;
}

async function request(app: RunningRecipe, userId = "ann"): Promise<JobRef> {
  const { status, text } = await app.call("POST", "/exports", { user: userId });
  expect(status).toBe(202);
  return { userId, id: JSON.parse(text).id };
}

async function poll(app: RunningRecipe, { userId, id }: JobRef): Promise<Status> {
  const { status, text } = await app.call("GET", `/exports/${id}`, { user: userId });
  return status === 200 ? JSON.parse(text) : { state: `HTTP ${status}` };
}

async function passDeadlines(app: RunningRecipe, until = app.now + DEADLINE_MS): Promise<void> {
  await app.sendTimers({ until });
  await app.settle("overdue-exports");
}

/** Requests an export, and holds its handler after this step until `resume` is called. */
async function holdAfter(app: RunningRecipe, step: string) {
  let resume: (() => void) | undefined;
  app.pauseAfter(step, () => new Promise<void>((resolve) => (resume = resolve)));
  const job = await request(app);
  await expect.poll(() => resume).toBeDefined();
  return { job, resume: async () => resume?.() };
}

it("finishes every job for good, through ten kills under load and a late redelivery", async () => {
  const app = await start();
  const users = ["ann", "bob", "cy", "dee", "empty", "broken"];
  const accepted = await Promise.all(users.map((user) => request(app, user)));
  const seen: [id: string, status: Status][] = [];
  const watch = async (job: JobRef) => seen.push([job.id, await poll(app, job)]);
  await expect
    .poll(() => Promise.all(accepted.slice(3).map((job) => poll(app, job))))
    .toMatchObject([{ state: "done" }, NO_DATA, GAVE_UP]);
  const steps = ["fetch", "store.read", "store.transaction"];
  for (let kill = 0; kill < KILLS; kill++) {
    await Promise.all(accepted.map(watch));
    await app.crashAfter(`${steps[kill % steps.length]}`, () =>
      Promise.all([
        // New users, because a message that `perKey` has set aside waits a minute after a crash.
        ...users.map(async (user) => accepted.push(await request(app, `${user}-${kill}`))),
        ...accepted.map(watch),
      ]),
    );
  }
  await request(app); // Wakes the store and the consumer sooner than their alarms would.
  await app.settle();

  // The store also has the jobs whose response was lost.
  const stored = async () => (await app.store.list()).items;
  const jobs = (await stored()).map(({ key }) => ({
    userId: key.slice(0, -37),
    id: key.slice(-36),
  }));
  expect(jobs).toEqual(expect.arrayContaining(accepted));
  const group = app.topic.group("exporter");
  const dead = (await group.deadLetters()).deadLetters.map(({ payload }) => (payload as JobRef).id);
  const resultsOf = ({ id }: JobRef) =>
    app.received.flatMap(({ body }, at) => (body === id ? [done(at + 1)] : []));
  const outcomes = new Map<string, Status>();
  await passDeadlines(app);
  for (const job of jobs) {
    outcomes.set(job.id, await poll(app, job));
    // Crashes can use up a healthy job's deliveries, and make it miss `onDeadLetter`.
    expect([
      ...(job.userId.startsWith("empty") ? [NO_DATA] : resultsOf(job)),
      ...(dead.includes(job.id) ? [GAVE_UP, TOO_LONG] : []),
    ]).toContainEqual(outcomes.get(job.id));
    expect(await poll(app, { ...job, userId: "eve" })).toEqual({ state: "HTTP 404" });
  }
  const repeated = jobs.filter((job) => resultsOf(job).length > 1);
  expect(repeated, "a kill must interrupt some runs").not.toEqual([]);
  const finished = seen.filter(([, status]) => isFinished(status));
  expect(finished).toEqual(finished.map(([id]) => [id, outcomes.get(id)]));

  const versions = async () => (await stored()).map(({ version }) => version);
  const before = [await versions(), app.received.length];
  await app.topic.sendAll(jobs.map((payload) => ({ payload })));
  expect((await group.redrive()).redriven).toBeGreaterThan(0);
  await app.settle();
  expect([await versions(), app.received.length]).toEqual(before);
});

it("shows progress only to the owner, retries an error, and keeps the key's expiry", async () => {
  const app = await start();
  app.respond = () => Response.json(done(2), { status: app.received.length === 1 ? 503 : 200 });
  const { job, resume } = await holdAfter(app, "fetch");
  expect(await poll(app, job)).toEqual({ state: "running", percent: 50 });
  for (const id of [job.id, `..%2Fann%2F${job.id}`, "a".repeat(600)])
    expect(await poll(app, { userId: "bob", id })).toEqual({ state: "HTTP 404" });
  const key = `ann/${job.id}`;
  const entry = await app.store.entry(key);
  expect(entry?.expiresInMs).toBeGreaterThan(WEEK_MS - HOUR_MS);
  await app.store.set(key, entry?.value, { ttlMs: HOUR_MS });
  await resume();
  await app.settle();
  expect(await poll(app, job)).toEqual(done(2));
  expect((await app.store.entry(key))?.expiresInMs).toBeLessThan(2 * HOUR_MS);
});

it("outlasts an outage of five minutes", async () => {
  const app = await start();
  let outageLeftMs = 300_000;
  app.respond = () => Response.json(done(1), { status: outageLeftMs > 0 ? 503 : 200 });
  const job = await request(app);
  await app.untilSent();
  const group = app.topic.group("exporter");
  // Each backoff is skipped, and shortens the outage by what was left of it.
  async function skipBackoff() {
    const [message] = (await group.inFlight()).messages;
    if (message?.state === "retrying" && message.deliveries > skipped) {
      skipped = message.deliveries;
      outageLeftMs -= Math.max(0, (message.nextAttemptAt ?? 0) - Date.now());
      await group.retryNow(message);
    }
    return isFinished(await poll(app, job));
  }
  let skipped = 0;
  await expect.poll(skipBackoff).toBe(true);
  expect([await poll(app, job), skipped >= 5]).toEqual([done(1), true]);
});

it("keeps the first outcome when a slow run is overtaken", async () => {
  const app = await start();
  const { job, resume } = await holdAfter(app, "fetch");
  await app.topic.send(job);
  await expect.poll(() => poll(app, job)).toEqual(done(2));
  await resume();
  await app.settle();
  expect(await poll(app, job)).toEqual(done(2));
});

it("fails a job that is stuck at its deadline, even if it finishes later", async () => {
  const app = await start();
  const { job, resume } = await holdAfter(app, "fetch");
  await passDeadlines(app, app.now + DEADLINE_MS - 1);
  expect(await poll(app, job)).toMatchObject({ state: "running" });
  await passDeadlines(app);
  expect(await poll(app, job)).toEqual(TOO_LONG);
  await resume();
  await app.settle();
  expect(await poll(app, job)).toEqual(TOO_LONG);
});

it("fails a job whose message never arrives", async () => {
  const app = await start();
  await request(app);
  await app.settle();
  await app.topic.group("exporter").pause();
  const job = await request(app);
  expect(await poll(app, job)).toEqual({ state: "queued" });
  await passDeadlines(app);
  expect(await poll(app, job)).toEqual(TOO_LONG);
});

it("cancels the deadline of a finished job, and fails a restored one that was running", async () => {
  const app = await start();
  const { job, resume } = await holdAfter(app, "fetch");
  const restore = await app.backUp();
  await resume();
  await app.settle();
  expect(await app.sendTimers()).toBe(0);
  await restore();
  await passDeadlines(app);
  expect([await poll(app, job), await app.sendTimers({ key: `ann/${job.id}` })]).toEqual([
    TOO_LONG,
    0,
  ]);
});

it("returns the result of a job that finishes while its timer is about to fail it", async () => {
  const app = await start();
  const { job, resume } = await holdAfter(app, "fetch");
  app.pauseAfter("store.read", () => resume().then(() => app.settle()));
  await passDeadlines(app);
  expect(await poll(app, job)).toEqual(done(1));
});

it("does not bring back a job that is deleted while it runs", async () => {
  const app = await start();
  const { resume } = await holdAfter(app, "fetch");
  await app.store.clear({ prefix: "ann/" });
  await resume();
  await app.settle();
  expect((await app.store.list()).items).toEqual([]);
});
