/** The recipes for an outbox and for delayed jobs, as they stand on their page, stopped after each step in turn. There is no Redis. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { describe, expect, it, onTestFinished } from "vitest";
import { ROOT } from "../../../../local/command-support/install-location.ts";
import { bundleSource } from "../../../../local/testing/bundle-source.ts";
import { moduleWorker, startMiniflare } from "../../../../local/testing/miniflare.ts";
import { parseExamples } from "../../../../local/testing/page-examples.ts";

const MINUTE_MS = 60_000;
const HOLD_MS = 10 * MINUTE_MS;
const DAY_MS = 86_400_000;

type State = { items: { key: string; value: unknown }[]; emailed: string[]; errors: string[] };

async function startRecipe(heading: string, counter: string, initial: number) {
  const [, section = ""] = readFileSync(join(ROOT, "docs/recipes.md"), "utf8").split(
    `## ${heading}`,
  );
  const recipe = parseExamples(section)[0]
    ?.code.replace("edge-kv-patterns/durable-objects", "../../../../durable-objects/index.ts")
    .replace("edge-kv-patterns", "./host.ts")
    .replace("export default", "const recipe =");
  const source = `import { authenticate, emailTicket, host, log as console } from "./host.ts";
    ${recipe}
    export default host(recipe);`;
  const { code } = await transform(source, { loader: "ts" });
  const script = await bundleSource(code, { dir: import.meta.dirname });
  const durableObjects = { SSTABLE_STORE: { className: "SstableStore", useSQLite: true } };
  const miniflare = startMiniflare([{ ...moduleWorker(script), durableObjects }]);
  onTestFinished(() => miniflare.dispose());
  /** With `?steps=`, returns the name of the last step, or the status if the recipe needed fewer steps. */
  const post = async (path: string) =>
    (await miniflare.dispatchFetch(`http://app${path}`, { method: "POST" })).json();
  const state = async () => (await post("/state")) as State;
  await post(`/set?key=${counter}&to=${initial}`);
  return {
    post,
    state,
    values: async (prefix: string) =>
      (await state()).items.filter(({ key }) => key.startsWith(prefix)).map(({ value }) => value),
    async cronAfter(ms: number, query = "") {
      await post(`/advance?ms=${ms}`);
      return await post(`/cron${query}`);
    },
  };
}

describe("Sell limited stock", () => {
  const openSale = (stock: number) => startRecipe("Sell limited stock", "stock", stock);

  it.for([
    ["/buy?", ["batch", "batch", "email", "delete", 201]],
    ["/buy?mailDown", ["batch", "batch", "email", "batch", 201]],
    ["/cron?", ["list", "batch", "email", "delete", 200]],
    ["/cron?mailDown", ["list", "batch", "email", "batch", 200]],
  ] as const)("sells one ticket and emails it, wherever %s dies", async ([path, steps]) => {
    const { post, state, values, cronAfter } = await openSale(steps.length);
    for (const [index, last] of steps.entries()) {
      const user = `user-${index}`;
      if (path.startsWith("/cron")) expect(await post(`/buy?user=${user}&mailDown`)).toBe(201);
      expect(await post(`${path}&user=${user}&steps=${index + 1}`)).toBe(last);
      expect(await post(`/buy?user=${user}`)).toBe(200);
      await cronAfter(MINUTE_MS);
      expect(await values("outbox:")).toEqual([]);
      await cronAfter(2 * DAY_MS);
      expect(await post(`/buy?user=${user}`)).toBe(200);
      const isRepeated = last === "email" && !path.includes("mailDown");
      expect((await state()).emailed.filter((to) => to === user)).toHaveLength(isRepeated ? 2 : 1);
    }
    expect(await values("order:")).toHaveLength(steps.length);
    expect(await values("stock")).toEqual([0]);
  });

  it("emails with the next trigger if the Worker dies after the sale, but respects a claim", async () => {
    const { post, state } = await openSale(2);
    await post("/buy?user=unclaimed&steps=1");
    await post("/buy?user=claimed&steps=2");
    await post("/cron");
    expect((await state()).emailed).toEqual(["unclaimed"]);
  });

  it("sells and emails each ticket once, if a crowd clicks twice and triggers overlap", async () => {
    const { post, state, values } = await openSale(10);
    const crowd = Array.from({ length: 40 }, (_, index) => `user-${index >> 1}`);
    const statuses = await Promise.all(crowd.map((user) => post(`/buy?user=${user}&mailDown`)));
    const buyers = crowd.filter((_, index) => statuses[index] === 201);
    await Promise.all(buyers.map(() => post("/cron")));
    expect(new Set(buyers).size).toBe(10);
    expect((await state()).emailed.toSorted()).toEqual(buyers.toSorted());
    expect(await values("stock")).toEqual([0]);
  });

  it("reaches a row behind 50 stuck ones, with at most 20 emails per trigger", async () => {
    const { post, state, values, cronAfter } = await openSale(51);
    await Promise.all(Array.from({ length: 50 }, (_, index) => post(`/buy?user=bounces-${index}`)));
    await post("/buy?user=ann&mailDown");
    for (const emailed of [[], [], ["ann"]]) {
      await cronAfter(MINUTE_MS);
      expect((await state()).emailed).toEqual(emailed);
    }
    expect(await values("outbox:")).toHaveLength(50);
  });
});

describe("Run a job later", () => {
  const openConcert = () => startRecipe("Run a job later", "seats", 5);

  it("releases a hold once and on time, wherever the Worker dies", async () => {
    const { post, state, values, cronAfter } = await openConcert();
    for (const [index, last] of ["list", "batch", "entry", "batch", "delete", 200].entries()) {
      expect(await post("/hold?user=ann&steps=1")).toBe("batch");
      expect(await post("/hold?user=ann")).toBe(200);
      await cronAfter(HOLD_MS - MINUTE_MS);
      expect(await values("seats")).toEqual([4]);
      expect(await cronAfter(MINUTE_MS, `?steps=${index + 1}`)).toBe(last);
      await post(`/advance?ms=${MINUTE_MS}`);
      await Promise.all([post("/cron"), post("/cron")]);
      expect(await post("/book?user=ann")).toBe(409);
      expect((await state()).items).toMatchObject([{ key: "seats", value: 5 }]);
    }
  });

  it("releases neither a newer hold nor a booked seat", async () => {
    const { post, values, cronAfter } = await openConcert();
    await post("/hold?user=ann");
    expect(await cronAfter(HOLD_MS, "?steps=4")).toBe("batch");
    expect(await post("/hold?user=ann")).toBe(201);
    await cronAfter(MINUTE_MS);
    expect(await post("/book?user=ann&steps=1")).toBe("batch");
    await cronAfter(DAY_MS);
    expect([await post("/book?user=ann"), await post("/hold?user=ann")]).toEqual([200, 200]);
    expect([await values("seats"), await values("job:")]).toEqual([[4], []]);
  });

  it("sets a job aside and logs it, once it has crashed ten times", async () => {
    const { post, state, values, cronAfter } = await openConcert();
    await post("/hold?user=ann");
    for (let attempt = 0; attempt < 10; attempt += 1) {
      expect(await cronAfter(DAY_MS, "?steps=3")).toBe("entry");
    }
    expect(await cronAfter(DAY_MS, "?steps=2")).toBe("batch");
    expect(await values("job:")).toEqual([]);
    expect(await values("failed:")).toMatchObject([{ userId: "ann" }]);
    expect((await state()).errors).toEqual([expect.stringContaining("failed:job:")]);
  });
});
