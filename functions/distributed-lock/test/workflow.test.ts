/** @module Runs the example under "Lock in a Workflow" in `docs/guides/locks.md`, in Miniflare's Workflows engine. */
import { readFileSync } from "node:fs";
import { transform } from "esbuild";
import { expect, it, onTestFinished } from "vitest";
import { parseExamples } from "../../../local/testing/pages/page-examples.ts";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";
import { replaceOrThrow } from "../../../shared/testing/program-edits.ts";

/**
 * Each step waits after its read until the other one has read too, or is queued for the lock. The second step to write
 * then fails, so that the engine retries it. Retrying the first would repair a lost update.
 */
const APP = `let reads = 0, writes = 0;
  async function afterRead(kv) {
    reads += 1;
    const path = { space: "main", name: "customer:ann" };
    const lock = () => kv.request("GET /distributed-lock/{space}/locks/{name}", { path });
    while (reads < 2 && !(await lock()).data.waiters.length) await scheduler.wait(20);
  }
  function afterWrite() {
    if (++writes === 2) throw new Error("the step fails");
  }
  export default {
    async fetch({ method }, env) {
      const runs = ["a", "b"].map((id) => ({ id, params: { customer: "ann", id } }));
      if (method === "POST") await env.ORDERS.createBatch(runs);
      const states = await Promise.all(runs.map(async ({ id }) => (await env.ORDERS.get(id)).status()));
      if (states.some(({ status }) => status !== "complete")) return Response.json(states);
      return Response.json({ isRetried: reads > 2, ids: (await patterns(env).store("orders").get("ann")).sort() });
    },
  };`;

it("records each order once, although steps overlap and one is retried", async () => {
  const page = readFileSync(new URL("../../../docs/guides/locks.md", import.meta.url), "utf8");
  const example = parseExamples(page).find(({ code }) => code.includes("step.do"))?.code ?? "";
  const [write = ""] = /if \(!ids.*/.exec(example) ?? [];
  const source = replaceOrThrow(example, write, `await afterRead(kv); ${write} afterWrite();`);
  const { code } = await transform(source + APP, { loader: "ts" });
  const worker = {
    ...moduleWorker(await bundleSource(code, { dir: import.meta.dirname })),
    workflows: { ORDERS: { name: "orders", className: "RecordOrder" } },
    durableObjects: {
      LOCK_SERVER: { className: "LockServer", useSQLite: true },
      SSTABLE_STORE: { className: "SstableStore", useSQLite: true },
    },
  };
  const miniflare = startMiniflare([worker], QUIET);
  onTestFinished(() => miniflare.dispose());
  const send = async (method: string) =>
    await (await miniflare.dispatchFetch("http://app/", { method })).json();

  await send("POST");
  await expect
    .poll(() => send("GET"), { timeout: 40_000, interval: 250 })
    .toEqual({ isRetried: true, ids: ["a", "b"] });
}, 90_000);
