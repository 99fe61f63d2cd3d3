import { afterAll, beforeAll, describe, inject, it } from "vitest";
import {
  startWorkerProcesses,
  type WorkerProcesses,
} from "../../../local/testing/processes/worker-processes.ts";
import { startTestPostgres, type TestPostgres } from "../../../local/testing/stores/stores.ts";
import { deadlineAfter } from "../../kernel/deadline.ts";
import { storeTraffic } from "../../kernel/store-calls/store-traffic.ts";
import { neonDatabase } from "../../postgres/neon.ts";
import { type Client, createClient } from "../index.ts";

const PRODUCTS = ["cup", "fern", "hose", "lamp"];
const CHANGES = 100;
const TTL_MS = 500;
/** All changes of a product wait for each other. */
const WAIT_MS = 30_000;

let postgres: TestPostgres;
let database: ReturnType<typeof neonDatabase>;
let workers: WorkerProcesses;
/** The shops of two Workers. */
let here: Client;
let there: Client;

beforeAll(async () => {
  postgres = await startTestPostgres();
  database = neonDatabase(postgres.databaseUrl, Date.now);
  await sql("CREATE TABLE items (sku text PRIMARY KEY, version text)");
  await sql("CREATE TABLE products AS SELECT unnest($1::text[]) AS id, 0 AS price", [PRODUCTS]);
  const bindings = { ...inject("workerBindings"), DATABASE_URL: postgres.databaseUrl };
  workers = await startWorkerProcesses(bindings, [{}, {}]);
  const clientOf = (url: string | undefined) => createClient({ url, key: inject("apiKey") });
  [here, there] = [clientOf(workers.urls[0]), clientOf(workers.urls[1])];
});

afterAll(async () => {
  await workers?.stop();
  await postgres?.stop();
});

function sql(text: string, parameters: readonly (string | readonly string[])[] = []) {
  const deadline = deadlineAfter(Date.now, WAIT_MS);
  const port = database.port({ traffic: storeTraffic(Date.now), deadline });
  return port.query(text, parameters, { timeoutMs: WAIT_MS });
}

/** The prices of each product, each with the time from which it was visible. */
function timeline() {
  const prices = new Map<string, { readonly price: number; readonly atMs: number }[]>();
  return {
    add(id: string, price: number) {
      prices.set(id, [...(prices.get(id) ?? []), { price, atMs: performance.now() }]);
    },
    highest(id: string, untilMs: number) {
      const past = (prices.get(id) ?? []).filter(({ atMs }) => atMs <= untilMs);
      return Math.max(0, ...past.map(({ price }) => price));
    },
  };
}

describe("a shop with tables `items` and `products` of its own", () => {
  it("never shows a price that is older than its expiry or than an announced change", async ({
    expect,
  }) => {
    const [committed, announced] = [timeline(), timeline()];
    const wrong: string[] = [];

    const priceOf = async (query: string, id: string) =>
      Number((await sql(query, [id]))[0]?.["price"]);
    const change = async (id: string) => {
      const raise = "UPDATE products SET price = price + 1 WHERE id = $1 RETURNING price";
      const price = await priceOf(raise, id);
      committed.add(id, price);
      return price;
    };
    const changeAndAnnounce = async (id: string, kv: Client) => {
      const price = await change(id);
      await kv.forget(id);
      announced.add(id, price);
    };
    const read = async (id: string, kv: Client) => {
      const atMs = performance.now();
      // The price may change between the read and its response.
      const slowly = "SELECT price FROM products, pg_sleep(0.02) WHERE id = $1";
      const load = () => priceOf(slowly, id);
      const price = await kv.cached(id, load, { ttlMs: TTL_MS });
      const due = Math.max(announced.highest(id, atMs), committed.highest(id, atMs - TTL_MS));
      if (price < due) wrong.push(`${id}: ${price} instead of ${due}`);
      return price;
    };

    let isChanging = true;
    const changes = Array.from({ length: CHANGES }, (_, n) =>
      changeAndAnnounce(PRODUCTS[n % PRODUCTS.length] ?? "", n % 3 === 0 ? here : there),
    );
    const all = Promise.all(changes).finally(() => {
      isChanging = false;
    });
    const readers = PRODUCTS.flatMap((id) =>
      [here, there].map(async (kv) => {
        while (isChanging) await read(id, kv);
      }),
    );
    await Promise.all([all, ...readers]);
    const each = CHANGES / PRODUCTS.length;
    const shown = () => Promise.all(PRODUCTS.map((id) => read(id, here)));
    expect(await shown()).toEqual(PRODUCTS.map(() => each));

    // A change without an invalidation becomes visible when the old price expires.
    await Promise.all(PRODUCTS.map(change));
    while ((await shown()).includes(each));
    expect(wrong).toEqual([]);
  });

  it("keeps items in the service, too", async ({ expect }) => {
    const path = { id: "settings" };
    const body = { currency: "EUR" };
    await here.request("PUT /cache-aside/items/{id}", { path, body });
    expect((await there.request("GET /cache-aside/items/{id}", { path })).data).toEqual(body);
    expect(await sql("SELECT FROM items")).toEqual([]);
  });
});
