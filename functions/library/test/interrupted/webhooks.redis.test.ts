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

const order = (app: RunningRecipe) => app.call("PUT", "/orders/17");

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

it.for(["store.get", "store.batch", "topic.sendAll", "store.delete"])(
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

it.for([
  ["store.get", 1],
  ["fetch", 2],
] as const)(
  "a delivery that crashes after %s makes %i requests with one ID",
  async ([step, count]) => {
    const app = await start();
    const crm = await register(app, "crm");
    await app.crashAfter("store.batch", () => order(app));
    await app.crashAfter(step, () => app.call("POST", "/cron"));
    await app.settle();
    const ids = verifiedIds(app, crm);
    expect(ids).toEqual(Array(count).fill(ids[0]));
    expect(new Set(app.received.map(({ headers }) => headers["webhook-timestamp"])).size).toBe(
      count,
    );
  },
);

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

it.for([429, 307])(
  "a %i waits for Retry-After, and is dropped with its endpoint",
  async (status) => {
    const app = await start();
    const crm = await register(app, "crm");
    const headers = { "Retry-After": "7200", Location: "https://elsewhere.example/" };
    app.respond = () => new Response(null, { status, headers });
    await order(app);
    const group = app.topic.group("sender");
    await expect
      .poll(async () => (await group.inFlight()).messages[0]?.nextAttemptAt)
      .toBeGreaterThan(Date.now() + 7_000_000);
    await app.call("DELETE", "/endpoints/crm");
    for await (const message of group.inFlight()) await group.retryNow(message);
    await app.settle();
    expect(app.received.map(({ url }) => url)).toEqual([crm.url]);
  },
);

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
