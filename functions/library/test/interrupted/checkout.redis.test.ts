/** The example shop and the recipe "Keep a cart", as they stand, in isolates that die after each request to Redis in turn. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { expect, inject, it, onTestFinished } from "vitest";
import { ROOT } from "../../../../local/command-support/install-location.ts";
import { parseExamples } from "../../../../local/testing/pages/page-examples.ts";
import {
  bundleSource,
  withLongFirstAttempt,
} from "../../../../local/testing/processes/bundle-source.ts";
import {
  moduleWorker,
  QUIET,
  startMiniflare,
} from "../../../../local/testing/processes/miniflare.ts";

/** More requests than a checkout makes in a cold isolate. Each death uses up an isolate. */
const STEPS_MAX = 10;
const DIED = 599;

/** The last request takes effect but never returns, and no other follows it. */
const HOST = `let stepsLeft = Infinity, onDeath;
  const realFetch = fetch;
  globalThis.fetch = async (...args) => {
    stepsLeft -= 1;
    if (stepsLeft > 0) return realFetch(...args);
    if (stepsLeft === 0) await realFetch(...args).finally(onDeath);
    return new Promise(() => {});
  };
  export default {
    fetch: (request, env, ctx) => new Promise(async (resolve) => {
      if (request.url.endsWith("/placed")) return resolve(Response.json(await placed(env, await request.text())));
      stepsLeft = env.STEPS || Infinity;
      onDeath = () => resolve(new Response(null, { status: ${DIED} }));
      resolve(await app.fetch(request, env, ctx));
    }),
  };`;

const SHOP = `import app from "./examples/shop/src/worker.ts";
  import { database } from "./examples/shop/src/database.ts";
  import { orders } from "./examples/shop/src/shop.ts";
  export * from "./examples/shop/src/worker.ts";
  async function placed(env, customer) {
    const { groups: [group] } = await orders(env).stats();
    if (!group || group.lag + group.pending > 0) return null;
    const rows = await database(env).query("SELECT cents FROM invoices WHERE customer = $1 ORDER BY number", [customer]);
    return rows.map(({ cents }) => Number(cents));
  }`;

const read = (path: string) => readFileSync(join(ROOT, path), "utf8");

async function bundle(contents: string) {
  const stdin = { contents, resolveDir: ROOT, loader: "ts" } as const;
  const built = await build({
    stdin,
    bundle: true,
    packages: "external",
    format: "esm",
    write: false,
  });
  return withLongFirstAttempt(await bundleSource(`${built.outputFiles[0]?.text}`, { dir: ROOT }));
}

const bundles = new Map<string, string>();

/** Returns a function that creates visitors. A request with `steps` goes to the isolate that dies after that many. */
async function start(source: string, options: object, stepsMax = STEPS_MAX) {
  const script = bundles.get(source) ?? (await bundle(source + HOST));
  bundles.set(source, script);
  const INSTANCE = `checkout-${crypto.randomUUID().slice(0, 8)}`;
  const workers = Array.from({ length: stepsMax + 1 }, (_, STEPS) => ({
    ...moduleWorker(script),
    ...options,
    name: `app-${STEPS}`,
    routes: [`app-${STEPS}/*`],
    bindings: { ...inject("workerBindings"), INSTANCE, STEPS },
  }));
  const miniflare = startMiniflare(workers, QUIET);
  onTestFinished(() => miniflare.dispose());
  let visitors = 0;
  return () => {
    const headers = {
      Cookie: "",
      "Sec-Fetch-Site": "same-origin",
      "CF-Connecting-IP": `192.0.2.${++visitors}`,
    };
    return async (path: string, body: string | null = null, steps = 0) => {
      const init = {
        method: path === "/" ? "GET" : "POST",
        headers,
        body,
        redirect: "manual",
      } as const;
      const response = await miniflare.dispatchFetch(`https://app-${steps}${path}`, init);
      headers.Cookie = response.headers.getSetCookie()[0]?.split(";")[0] ?? headers.Cookie;
      return { status: response.status, text: await response.text() };
    };
  };
}

async function openShop() {
  const inHealthyIsolate = { useSQLite: true, scriptName: "app-0" };
  const newVisitor = await start(SHOP, {
    durableObjects: {
      LOCK_SERVER: { className: "LockServer", ...inHealthyIsolate },
      STREAM_MONITOR: { className: "StreamMonitor", ...inHealthyIsolate },
    },
  });
  return () => {
    const send = newVisitor();
    const customer = `Ann-${crypto.randomUUID()}`;
    return {
      add: async (sku: string) =>
        expect((await send("/cart", `sku=${sku}&quantity=1`)).status).toBe(303),
      async form() {
        const fields = (await send("/")).text.matchAll(/name="(id|cents)" value="([^"]*)"/g);
        return [
          `customer=${customer}`,
          ...Array.from(fields, ([, name, value]) => `${name}=${value}`),
        ].join("&");
      },
      order: async (form: string, steps = 0) => (await send("/orders", form, steps)).status,
      async invoices() {
        let text = "null";
        const isDrained = async () => {
          ({ text } = await send("/placed", customer));
          return text !== "null";
        };
        await expect.poll(isDrained).toBe(true);
        return JSON.parse(text);
      },
    };
  };
}

/** Calls `attempt` with more and more steps, until its Worker survives. */
async function atEachStep(attempt: (steps: number) => Promise<number>) {
  let steps = 1;
  while ((await attempt(steps)) === DIED) {
    steps += 1;
    expect(steps).toBeLessThanOrEqual(STEPS_MAX);
  }
  expect(steps).toBeGreaterThan(3);
}

it.for(["the same form", "two new tabs"])(
  "the shop invoices a cart once if the visitor retries with %s, and then an identical cart",
  async (retry) => {
    const newBuyer = await openShop();
    await atEachStep(async (steps) => {
      const { add, form, order, invoices } = newBuyer();
      await add("mug");
      const first = await form();
      const status = await order(first, steps);
      const forms = retry === "the same form" ? [first] : [await form(), await form()];
      await Promise.all(forms.map((one) => order(one)));
      expect(await invoices()).toEqual([1200]);
      await add("mug");
      expect(await order(await form())).toBe(303);
      expect(await invoices()).toEqual([1200, 1200]);
      return status;
    });
  },
);

it("the shop invoices each item once if the visitor changes the cart after a crash", async () => {
  const newBuyer = await openShop();
  const outcomes = new Set<string>();
  await atEachStep(async (steps) => {
    const { add, form, order, invoices } = newBuyer();
    await add("mug");
    const status = await order(await form(), steps);
    await add("tea");
    const second = await order(await form());
    await invoices();
    if (second === 409) {
      await add("tea");
      await order(await form());
    }
    outcomes.add(`${second}: ${(await invoices()).toSorted()}`);
    return status;
  });
  // The Worker died before `send`, before `clear`, and after it.
  expect(outcomes).toEqual(new Set(["303: 1890", "409: 1200,690", "303: 1200,690"]));
});

/** An order is stored as its number of pens. The score is negated, so that a repeat with more pens changes nothing. */
function startRecipe(stepsMax = STEPS_MAX) {
  const [recipe] = parseExamples(read("docs/recipes/cart.md"));
  return start(
    `${recipe?.code.replace("export default", "const app =")}
    import { env } from "cloudflare:workers";
    import { patterns } from "edge-kv-patterns";
    const ordersOf = (userId) => patterns(env).leaderboard(userId, { mode: "best" });
    const authenticate = async (request) => ({ id: await request.text() });
    const placeOrder = async (userId, items, id) =>
      ({ items: { ...items, pen: -(await ordersOf(userId).submit(id, -items.pen)).score } });
    const placed = async (_, userId) => (await ordersOf(userId).top()).entries.map(({ score }) => -score);`,
    {},
    stepsMax,
  );
}

it("the recipe gives a cart one order ID, and an identical cart another", async () => {
  const newVisitor = await startRecipe();
  await atEachStep(async (steps) => {
    const [send, user] = [newVisitor(), `user-${steps}`];
    await send("/cart/pen");
    await send("/sign-in", user);
    const { status } = await send("/order", null, steps);
    await Promise.all([send("/order"), send("/order")]);
    expect((await send("/placed", user)).text).toBe("[1]");
    await send("/cart/pen");
    await send("/order");
    expect((await send("/placed", user)).text).toBe("[1,1]");
    return status;
  });
});

it("the recipe tells the visitor if an item added after a crash was not ordered", async () => {
  const newVisitor = await startRecipe();
  const outcomes = new Set<string>();
  await atEachStep(async (steps) => {
    const [send, user] = [newVisitor(), `user-${steps}`];
    await send("/sign-in", user);
    await send("/cart/pen");
    const { status } = await send("/order", null, steps);
    await send("/cart/pen");
    outcomes.add(`${(await send("/order")).status}: ${(await send("/placed", user)).text}`);
    return status;
  });
  expect(outcomes).toEqual(new Set(["200: [2]", "409: [1]", "200: [1,1]"]));
});

it("the recipe can order a full cart", async () => {
  const send = (await startRecipe(0))();
  await send("/sign-in", "ann");
  await Promise.all(Array.from({ length: 98 }, (_, sku) => send(`/cart/${sku}`)));
  const statuses: number[] = [];
  for (const path of ["/cart/pen", "/cart/mug", "/cart/pen", "/order"])
    statuses.push((await send(path)).status);
  expect(statuses).toEqual([200, 409, 200, 200]);
});
