/** The recipe "Sell prepaid credits", as it stands on its page, with cut streams, crashes and a restore. */
import { Response } from "miniflare";
import { expect, it, onTestFinished } from "vitest";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import { replaceOrThrow } from "../../../../shared/testing/program-edits.ts";
import { type RunningRecipe, useQueueRecipe } from "./use-queue-recipe.ts";

const NAMES = { store: "credits:ann", topic: "expired-holds" };
const startRecipe = useQueueRecipe("prepaid-credits.md", NAMES);
/** Its holds are due so soon that their return races with their settlement. */
const startHurried = useQueueRecipe("prepaid-credits.md", NAMES, (code) =>
  replaceOrThrow(code, "holdMs: 300_000", "holdMs: 600"),
);

const HOLD = 100;
const STREAMS_MAX = 3;
const SEEDS = [1, 2];
const RECOVERY = { timeout: 90_000, interval: 200 };

type Payment = { id: string; customerId: string; credits: number };
/** What the model reports as the cost so far, chunk by chunk. */
type Script = readonly (number | "fails" | "unknown")[];

const sum = (numbers: readonly number[]) => numbers.reduce((total, each) => total + each, 0);
const promptFor = (script: Script) => JSON.stringify({ id: crypto.randomUUID(), script });

async function start(recipe = startRecipe): Promise<RunningRecipe> {
  const app = await recipe();
  app.respond = (url) => {
    if (!url.includes("model")) return new Response();
    const prompt = `${app.received.at(-1)?.body}`;
    const asked = app.received.filter(({ body }) => body === prompt).length;
    const next = JSON.parse(prompt).script[asked - 1] ?? "";
    return new Response(`${next}`, { status: next === "fails" ? 500 : 200 });
  };
  return app;
}

const pay = (app: RunningRecipe, payment: Partial<Payment>) =>
  app.call("POST", "/payments", { body: JSON.stringify({ customerId: "ann", ...payment }) });

const ask = (app: RunningRecipe, script: Script, user = "ann") =>
  app.call("POST", "/answers", { body: promptFor(script), user });

/** Leaves after the first chunk. */
async function disconnect({ body }: Awaited<ReturnType<RunningRecipe["open"]>>): Promise<void> {
  const reader = body?.getReader();
  await reader?.read();
  await reader?.cancel();
}

/** The idempotency keys of the emails, of which a provider sends one each. */
const emails = ({ received }: RunningRecipe) => [
  ...new Set(received.flatMap(({ headers }) => headers["key"] ?? [])),
];

/** Reads an account from one snapshot, and checks that it adds up. */
async function audit(app: RunningRecipe, user = "ann") {
  const { items, cursor } = await app.kv.store<number>(`credits:${user}`).list({ limit: 1_000 });
  const values = (prefix: string) =>
    items.filter(({ key }) => key.startsWith(prefix)).map(({ value }) => value);
  const total = (prefix: string) => sum(values(prefix));
  const [balance, held, spent] = [total("balance"), total("held"), total("spent")];
  expect({ cursor, paid: total("payment:"), held, streams: total("streams") }).toEqual({
    cursor: null,
    paid: balance + held + spent,
    held: total("hold:"),
    streams: values("hold:").length,
  });
  expect(Math.min(balance, spent, STREAMS_MAX - total("streams"))).toBeGreaterThanOrEqual(0);
  return { balance, held, spent };
}

/** Waits until no hold is left, and every message has been handled. It makes no request as a customer. */
async function drain(app: RunningRecipe, users = ["ann"]): Promise<void> {
  for (const user of users) {
    await expect.poll(() => audit(app, user), RECOVERY).toMatchObject({ held: 0 });
    await app.untilSent(`credits:${user}`);
  }
  for (const topic of ["expired-holds", "low-balances"]) await app.settle(topic);
}

/** Lets this many steps take effect, of any request or handler, then kills the runtime and restarts it. */
async function crashAfterSteps(app: RunningRecipe, count: number, action = () => {}) {
  let left = count;
  app.onStep = () => (--left > 0 ? undefined : new Promise(() => {}));
  action();
  await expect.poll(() => left, RECOVERY).toBeLessThanOrEqual(0);
  await app.kill();
  app.onStep = () => {};
  await app.start();
}

/** Starts streams that wait in their first chunk, until the returned function lets them finish. */
async function stall(app: RunningRecipe, count: number) {
  let resolve = () => {};
  const promise = new Promise<void>((resume) => (resolve = resume));
  let waiting = 0;
  app.onStep = (step) => step === "fetch" && ++waiting <= count && promise;
  const answers = Array.from({ length: count }, () => ask(app, [40]));
  await expect.poll(() => waiting).toBe(count);
  onTestFinished(() => resolve());
  return () => {
    resolve();
    return Promise.all(answers);
  };
}

it.for(SEEDS)("always adds up to what was paid, with seed %i", async (seed) => {
  const app = await start(startHurried);
  const random = seededRandom(seed);
  const below = (end: number) => Math.floor(random() * end);
  const users = ["ann", "bob"];
  const payments = Array.from({ length: 24 }, (_, at) => {
    return { id: `pay-${at}`, customerId: `${users[at % 2]}`, credits: 20 + below(150) };
  });
  const seen = { cut: 0, complete: 0, rejected: 0, spent: 0 };
  /** A call fails if the runtime is killed. Anything else is a failure of the test. */
  const unlessKilled = (error: Error) =>
    error.name === "AssertionError" ? Promise.reject(error) : 0;

  async function stream(user: string) {
    const script = [below(10), 10 + below(20), random() < 0.2 ? "fails" : 30 + below(90)] as const;
    const isCut = random() < 0.4;
    const response = await app.open("POST", "/answers", { body: promptFor(script), user });
    expect([200, 402, 429]).toContain(response.status);
    seen[!response.ok ? "rejected" : isCut ? "cut" : "complete"] += 1;
    await (isCut ? disconnect(response) : response.text());
  }
  const deliverWebhook = async () =>
    expect((await pay(app, payments[below(payments.length)] ?? {})).status).toBe(204);
  async function underLoad(work: () => Promise<unknown>) {
    let isRunning = true;
    const repeat = async (action: () => Promise<unknown>) => {
      while (isRunning) await action().catch(unlessKilled);
    };
    const clients = users.flatMap((user) => [
      ...Array.from({ length: STREAMS_MAX + 1 }, () => repeat(() => stream(user))),
      repeat(() => audit(app, user).then(({ spent }) => (seen.spent += spent))),
    ]);
    const done = work().finally(() => (isRunning = false));
    await Promise.all([done, repeat(deliverWebhook), ...clients]);
  }
  const crashRepeatedly = async () => {
    for (let kill = 0; kill < 3; kill++) await crashAfterSteps(app, 20 + below(100));
  };

  let restore = async (): Promise<unknown> => expect.unreachable();
  await underLoad(async () => {
    await expect.poll(() => Math.min(...Object.values(seen)), RECOVERY).toBeGreaterThan(0);
    restore = await app.backUp();
    await crashRepeatedly();
  });
  await drain(app, users);
  await restore();
  await drain(app, users);
  await underLoad(crashRepeatedly);

  for (const payment of [...payments, ...payments.toReversed()]) await pay(app, payment);
  await drain(app, users);
  for (const user of users) {
    const paid = sum(payments.flatMap((each) => (each.customerId === user ? each.credits : [])));
    const { balance, held, spent } = await audit(app, user);
    expect([balance + spent, held]).toEqual([paid, 0]);
  }
});

it("settles or returns a hold, and warns once, after a crash at each step", async () => {
  const app = await start();
  // A request reads and holds, calls the model twice, and reads and settles. Its timer's handler reads and returns.
  const crashes = [
    [1, 0],
    [2, 1],
    [3, 2],
    [4, 1],
    [5, 2],
    [6, 0],
  ] as const;
  const users = crashes.map((_, at) => `user-${at}`);
  for (const [at, [inRequest, inHandler]] of crashes.entries()) {
    const user = `${users[at]}`;
    await pay(app, { id: "pay-1", customerId: user, credits: 520 });
    await crashAfterSteps(app, inRequest, () => void ask(app, [30], user).catch(() => {}));
    await audit(app, user);
    const sendTimer = () => app.sendTimers({}, `credits:${user}`);
    if (inHandler === 0) expect(await sendTimer()).toBe(0);
    else await crashAfterSteps(app, inHandler, () => void sendTimer().catch(() => {}));
    await drain(app, [user]);
    const spent = inRequest < 6 ? 0 : 30;
    expect(await audit(app, user)).toEqual({ balance: 520 - spent, held: 0, spent });
  }
  expect(emails(app)).toEqual(users.slice(5).map((user) => `low-balance:${user}:520`));
});

it("charges what an answer has used, but never more than its hold", async () => {
  const app = await start();
  await pay(app, { id: "pay-1", credits: 1_000 });
  const cases: readonly [Script, number, "complete" | "broken"][] = [
    [[40, 30.2], 31, "complete"],
    [[500], HOLD, "complete"],
    [[20, "fails"], 20, "broken"],
    [["fails"], 0, "broken"],
    [[10, -5], 10, "broken"],
    [[10, "unknown"], 10, "broken"],
  ];
  for (const [script, ...expected] of cases) {
    const before = await audit(app);
    const answer = await ask(app, script).catch(() => null);
    const charge = before.balance - (await audit(app)).balance;
    expect.soft([charge, answer?.status === 200 ? "complete" : "broken"]).toEqual(expected);
  }

  const endless = Array.from({ length: 10_000 }, () => 7);
  await disconnect(await app.open("POST", "/answers", { body: promptFor(endless) }));
  await expect.poll(() => audit(app)).toEqual({ balance: 822, held: 0, spent: 178 });
});

it("settles a hold at once if the customer leaves while it is being placed", async () => {
  const app = await start();
  await pay(app, { id: "pay-1", credits: 1_000 });
  const isHeld = new Promise<void>((resolve) =>
    app.pauseAfter("store.transaction", () => {
      resolve();
      return hasLeft;
    }),
  );
  app.onWait = () => isHeld;
  const hasLeft = app.call("POST", "/answers?leaves", { body: promptFor([]) });
  await hasLeft;
  await expect.poll(() => audit(app)).toEqual({ balance: 1_000, held: 0, spent: 0 });
});

it("limits streams and spending, and warns once for each top-up", async () => {
  const app = await start();
  expect((await ask(app, [1])).status).toBe(402);
  for (const invalid of [{ credits: 1 }, { id: "a", credits: -1 }, { id: "b", credits: 0.5 }])
    expect((await pay(app, invalid)).status).toBe(500);
  await pay(app, { id: "pay-1", credits: 620 });
  const finish = await stall(app, STREAMS_MAX);
  expect((await ask(app, [1])).status).toBe(429);
  await finish();
  // Holds alone made the balance look low.
  expect(await audit(app)).toEqual({ balance: 500, held: 0, spent: 120 });
  expect(await app.store.list({ prefix: "warned:" })).toMatchObject({ items: [] });

  const statuses = [];
  for (let at = 0; at < 6; at++) statuses.push((await ask(app, [HOLD])).status);
  expect(statuses).toEqual([200, 200, 200, 200, 200, 402]);
  await pay(app, { id: "pay-2", credits: 300 });
  await ask(app, [1]);
  await expect.poll(() => emails(app)).toEqual(["low-balance:ann:620", "low-balance:ann:920"]);
  expect(app.received.filter(({ url }) => url.includes("mail"))).toHaveLength(2);
});

it("returns restored holds by their timers, before the customer's next request", async () => {
  const app = await start();
  await pay(app, { id: "pay-1", credits: 1_000 });
  const finish = await stall(app, STREAMS_MAX);
  const restore = await app.backUp();
  await finish();
  await restore();
  expect(await audit(app)).toEqual({ balance: 700, held: 300, spent: 0 });

  await app.runTimers({ until: Date.now() + 300_000 });
  expect(await audit(app)).toEqual({ balance: 1_000, held: 0, spent: 0 });
  expect((await ask(app, [1])).status).toBe(200);
});

it("ignores a timer's message that arrives after the settlement", async () => {
  const app = await start();
  await pay(app, { id: "pay-1", credits: 1_000 });
  const finish = await stall(app, 1);
  app.pauseAfter("store.read", finish);
  await app.runTimers();
  expect(await audit(app)).toEqual({ balance: 960, held: 0, spent: 40 });
});
