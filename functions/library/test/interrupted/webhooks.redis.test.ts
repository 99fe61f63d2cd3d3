/** The recipe "Send webhooks to your customers", as it stands on its page, killed after each step in turn. */
import { Response } from "miniflare";
import { Webhook } from "standardwebhooks";
import { expect, it } from "vitest";
import { type RunningRecipe, useQueueRecipe } from "./use-queue-recipe.ts";

const start = useQueueRecipe("customer-webhooks.md", {
  store: "customer-orders",
  topic: "customer-webhooks",
});

interface Endpoint {
  readonly url: string;
  readonly secret: string;
}

async function register(
  app: RunningRecipe,
  name: string,
  { host = name, user = "ann" } = {},
): Promise<Endpoint> {
  const body = `https://${host}.example/hunter2`;
  return JSON.parse((await app.call("PUT", `/endpoints/${name}`, { body, user })).text);
}

const HOUR_MS = 3_600_000;

const order = (app: RunningRecipe, { id = 17, user = "ann" } = {}) =>
  app.call("PUT", `/orders/${id}`, { user });

/** Waits until this many events, and no others, await a retry. Returns when each is due. */
async function untilRetrying(app: RunningRecipe, count: number): Promise<number[]> {
  await app.untilSent();
  const read = async () => (await app.topic.group("sender").inFlight()).messages;
  await expect.poll(async () => (await app.topic.stats()).groups).toMatchObject([{ lag: 0 }]);
  await expect.poll(read).toMatchObject(Array(count).fill({ state: "retrying" }));
  return (await read()).map(({ nextAttemptAt }) => nextAttemptAt ?? 0);
}

async function retryAll(app: RunningRecipe): Promise<void> {
  const group = app.topic.group("sender");
  for (const message of (await group.inFlight()).messages) await group.retryNow(message);
}

/** Makes the outage of Ann's endpoints this old, and ends their rest `idleMs` ago. */
async function ageOutage(app: RunningRecipe, ms: number, { idleMs = HOUR_MS } = {}): Promise<void> {
  const nowMs = Date.now();
  const outage = { reason: "is unreachable", since: nowMs - ms, restsUntil: nowMs - idleMs };
  await app.kv
    .store<object[]>("endpoints")
    .update("ann", (all) => (all ?? []).map((one) => ({ ...one, outage })));
}

/** Verifies an endpoint's requests as its owner would, and returns their IDs. */
const verifiedIds = (app: RunningRecipe, endpoint: Endpoint) =>
  app.received
    .filter(({ url }) => url === endpoint.url)
    .map(({ body, headers }) => {
      expect(new Webhook(endpoint.secret).verify(body, headers)).toMatchObject({
        data: { id: "17" },
      });
      return headers["webhook-id"];
    });

it.for(["store.get", "store.batch"])(
  "an order that crashes after %s and is retried reaches each of its customer's endpoints",
  async (step) => {
    const app = await start();
    const endpoints = [
      await register(app, "crm"),
      await register(app, "erp"),
      await register(app, "crm", { host: "other", user: "bob" }),
    ];
    await app.crashAfter(step, () => order(app));
    expect(await order(app)).toMatchObject({ status: step === "store.get" ? 201 : 200 });
    await app.settle();
    expect(endpoints.map((one) => new Set(verifiedIds(app, one)).size)).toEqual([1, 1, 0]);
    expect(await app.topic.stats()).toMatchObject({ length: 2 });
  },
);

it("a delivery that crashes after its request is signed again, with the same ID", async () => {
  const app = await start();
  const crm = await register(app, "crm");
  await app.crashAfter("fetch", () => order(app));
  await app.settle();
  const ids = verifiedIds(app, crm);
  expect(ids).toEqual([ids[0], ids[0]]);
  expect(new Set(app.received.map(({ headers }) => headers["webhook-timestamp"])).size).toBe(2);
});

it("a registration that crashes and is retried leaves one endpoint", async () => {
  const app = await start();
  await app.crashAfter("store.update", () => register(app, "crm"));
  const crm = await register(app, "crm");
  await order(app);
  await app.settle();
  expect(verifiedIds(app, crm)).toHaveLength(1);
});

it("a 410 disables the endpoint despite a crash, and leaves a dead letter without secrets, whose redrive keeps its ID and uses the new URL", async () => {
  const app = await start();
  const crm = await register(app, "crm");
  app.respond = (url) => new Response(null, { status: url === crm.url ? 410 : 204 });
  await app.crashAfter("store.update", () => order(app));
  await app.call("PUT", "/orders/18");
  await app.settle();
  const { deadLetters } = await app.topic.group("sender").deadLetters();
  expect(deadLetters).toMatchObject([{ permanent: true }]);
  expect(JSON.stringify(deadLetters)).not.toMatch(/hunter2|whsec_/);
  const { url } = await register(app, "crm", { host: "moved" });
  await app.topic.group("sender").redrive();
  await app.settle();
  expect(verifiedIds(app, { ...crm, url })).toEqual([...new Set(verifiedIds(app, crm))]);
});

it("endpoints that time out rest, so that they do not hold up a healthy one", async () => {
  const app = await start();
  const dead = ["a", "b", "c", "d", "e", "f"];
  for (const user of [...dead, "ann"]) await register(app, "crm", { host: user, user });
  const isHealthy = (url: string) => url.startsWith("https://ann.");
  app.respond = (url) => new Response(null, { headers: isHealthy(url) ? {} : { Hangs: "1" } });
  const startedAt = Date.now();
  for (const id of [1, 2, 3]) for (const user of [...dead, "ann"]) await order(app, { id, user });
  const dueAt = await untilRetrying(app, 3 * dead.length);
  expect(Math.min(...dueAt)).toBeGreaterThanOrEqual(startedAt + 60_000);
  expect(app.received.filter(({ url }) => isHealthy(url))).toHaveLength(3);
  expect(app.received.filter(({ url }) => !isHealthy(url))).toHaveLength(dead.length);
});

it.for([
  [429, "7200"],
  [307, "Fri, 01 Jan 2100 00:00:00 GMT"],
] as const)(
  "a %i with Retry-After: %s rests the whole endpoint for an hour, whose events are dropped with it",
  async ([status, retryAfter]) => {
    const app = await start();
    const crm = await register(app, "crm");
    const headers = { "Retry-After": retryAfter, Location: "https://elsewhere.example/" };
    app.respond = () => new Response(null, { status, headers });
    const startedAt = Date.now();
    for (const id of [1, 2, 3]) await order(app, { id });
    const dueAt = await untilRetrying(app, 3);
    expect(Math.min(...dueAt)).toBeGreaterThanOrEqual(startedAt + HOUR_MS);
    expect(Math.max(...dueAt)).toBeLessThan(Date.now() + 1.2 * HOUR_MS);
    await app.call("DELETE", "/endpoints/crm");
    await retryAll(app);
    await app.settle();
    expect(app.received.map(({ url }) => url)).toEqual([crm.url]);
  },
);

it.for([
  [410, HOUR_MS, 1, 3],
  [503, 121 * HOUR_MS, 1, 3],
  [204, 121 * HOUR_MS, 3, 0],
] as const)(
  "after a %i in an outage of %i ms, a backlog of three has made %i requests, and left %i dead letters",
  async ([status, outageMs, requests, dead]) => {
    const app = await start();
    await register(app, "crm");
    app.respond = () => new Response(null, { status: 503, headers: { "Retry-After": "3600" } });
    for (const id of [1, 2, 3]) await order(app, { id });
    await untilRetrying(app, 3);
    app.received.length = 0;
    app.respond = () => new Response(null, { status });
    await ageOutage(app, outageMs);
    await retryAll(app);
    await app.settle();
    expect(app.received).toHaveLength(requests);
    expect((await app.topic.group("sender").deadLetters()).deadLetters).toHaveLength(dead);
    expect(await app.kv.store("endpoints").get("ann")).toMatchObject([
      dead > 0 ? { isGone: true } : { isGone: false, outage: null },
    ]);
  },
);

it("a failure long after an outage's last attempt begins a new outage", async () => {
  const app = await start();
  await register(app, "crm");
  await ageOutage(app, 200 * HOUR_MS, { idleMs: 25 * HOUR_MS });
  app.respond = () => new Response(null, { status: 502, headers: { "Retry-After": "3600" } });
  await order(app);
  const read = () => app.kv.store("endpoints").get("ann");
  await expect.poll(read).toMatchObject([{ outage: { reason: "responded with 502" } }]);
  expect(await read()).toMatchObject([{ isGone: false }]);
});

it("a customer can register only public HTTPS URLs, and at most three", async () => {
  const app = await start();
  const statusOf = async (name: string, body: string) =>
    (await app.call("PUT", `/endpoints/${name}`, { body })).status;
  for (const url of [
    "crm.example",
    "http://crm.example",
    "https://me:word@crm.example",
    "https://API.my-app.example",
    "https://my-app.example.",
    "https://localhost",
    "https://192.0.2.1",
    "https://[2001:db8::1]",
  ])
    expect(await statusOf("crm", url), url).toBe(400);
  for (let n = 0; n <= 3; n += 1)
    expect(await statusOf(`e${n}`, "https://crm.example")).toBe(n < 3 ? 200 : 409);
  expect(await statusOf("e0", "https://moved.example")).toBe(200);
});
