/** The recipe "Sell limited stock", as it stands on its page, in Workers that die after each call to a store in turn. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { beforeAll, describe, inject, it, onTestFinished } from "vitest";
import { ROOT } from "../../../../local/command-support/install-location.ts";
import { bundleSource, withLongFirstAttempt } from "../../../../local/testing/bundle-source.ts";
import { moduleWorker, startMiniflare } from "../../../../local/testing/miniflare.ts";
import { parseExamples } from "../../../../local/testing/page-examples.ts";

/** More than a purchase or the sweep of one order takes. */
const STEPS_MAX = 12;
/** Each death uses up an isolate. This is enough for the steps of one purchase and one sweep. */
const DOOMED_ISOLATES = 14;
const STOCK = 20;
const SOURCES: Readonly<Record<string, string>> = {
  "edge-kv-patterns": "../../index.ts",
  "edge-kv-patterns/consumers": "../../../line-streams/consumers/index.ts",
  "edge-kv-patterns/durable-objects": "../../../../durable-objects/index.ts",
};

type State = Record<"orders" | "outbox" | "emailed", { userId: string }[]>;

let script: string;

beforeAll(async () => {
  const [, section = ""] = readFileSync(join(ROOT, "docs/recipes.md"), "utf8").split(
    "## Sell limited stock",
  );
  const recipe = parseExamples(section)[0]
    ?.code.replace(/edge-kv-patterns[^"]*/g, (name) => SOURCES[name] ?? name)
    .replace("export default", "const recipe =");
  const source = `import { authenticate, emailTicket, host } from "./host.ts";
    ${recipe}
    export default host(recipe);`;
  const { code } = await transform(source, { loader: "ts" });
  script = withLongFirstAttempt(await bundleSource(code, { dir: import.meta.dirname }));
});

async function openSale() {
  const worker = {
    ...moduleWorker(script),
    bindings: { ...inject("workerBindings"), INSTANCE: `sale-${crypto.randomUUID().slice(0, 8)}` },
    durableObjects: {
      // The store has an isolate of its own, so that its clock can be advanced.
      SSTABLE_STORE: { className: "SstableStore", useSQLite: true, scriptName: "store" },
      STREAM_MONITOR: { className: "StreamMonitor", useSQLite: true, scriptName: "healthy" },
    },
  };
  const doomed = Array.from({ length: DOOMED_ISOLATES }, (_, index) => `doomed-${index}`);
  const workers = ["healthy", "store", ...doomed].map((name) => ({
    ...worker,
    name,
    routes: [`${name}/*`],
  }));
  const miniflare = startMiniflare(workers);
  onTestFinished(() => miniflare.dispose());
  const post = async (url: string) =>
    (await miniflare.dispatchFetch(`http://${url}`, { method: "POST" })).json();
  await post(`healthy/open?stock=${STOCK}`);
  return {
    buy: (user: string) => post(`healthy/buy?user=${user}`),
    sweep: () => post("healthy/sweep"),
    advance: (ms: number) => post(`store/advance?ms=${ms}`),
    state: async () => (await post("healthy/state")) as State,
    /** Returns the name of the last step, or the status if the Worker needed fewer steps. */
    dieAfter: (steps: number, route: "buy" | "sweep", user = "") =>
      post(`${doomed.pop()}/${route}?steps=${steps}&user=${user}`),
  };
}

const usersOf = (orders: State["orders"]) => orders.map(({ userId }) => userId).toSorted();

describe("the recipe for limited stock", () => {
  it.for(["at once", "after two minutes", "never"])(
    "sells each ticket once and sends its job, if the Worker dies and the buyer retries %s",
    async (retry, { expect }) => {
      const sale = await openSale();
      expect(await sale.buy("first")).toBe(201);

      const interrupted: string[] = [];
      const lastSteps: unknown[] = [];
      for (let steps = 1; steps <= STEPS_MAX && !lastSteps.includes(201); steps += 1) {
        const user = `interrupted-${steps}`;
        interrupted.push(user);
        lastSteps.push(await sale.dieAfter(steps, "buy", user));
        if (retry === "at once") expect(await sale.buy(user)).toBe(200);
      }
      expect(lastSteps.join(" ")).toMatch(/^writeBatchIncrementing .*redis .*write .*201$/);

      // Everyone in the crowd clicks twice.
      const crowd = Array.from({ length: 2 * STOCK }, (_, index) => `crowd-${index >> 1}`);
      const statuses = await Promise.all(crowd.map(sale.buy));
      expect(new Set(statuses)).toEqual(new Set([200, 201, 409]));
      const buyers = [
        "first",
        ...interrupted,
        ...crowd.filter((_, index) => statuses[index] === 201),
      ].toSorted();
      expect(buyers).toHaveLength(STOCK);

      if (retry === "after two minutes") {
        await sale.advance(120_000);
        for (const user of interrupted) expect(await sale.buy(user)).toBe(200);
      }

      expect(usersOf((await sale.state()).emailed)).not.toContain("interrupted-1");
      const sweepSteps: unknown[] = [];
      for (let steps = 1; steps <= STEPS_MAX && !sweepSteps.includes("write"); steps += 1) {
        sweepSteps.push(await sale.dieAfter(steps, "sweep"));
      }
      expect(sweepSteps.join(" ")).toMatch(/^list .*redis .*write$/);
      await sale.sweep();

      const state = await sale.state();
      expect(state).toMatchObject({ stock: 0, outbox: [], jobs: STOCK });
      expect(usersOf(state.orders)).toEqual(buyers);
      await expect
        .poll(async () => new Set(usersOf((await sale.state()).emailed)))
        .toEqual(new Set(buyers));
    },
  );
});
