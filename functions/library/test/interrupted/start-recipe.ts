/** @module Runs a recipe of `docs/recipes.md`, as it stands, in the Worker of `host.ts`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { onTestFinished } from "vitest";
import { ROOT } from "../../../../local/command-support/install-location.ts";
import { bundleSource } from "../../../../local/testing/bundle-source.ts";
import { moduleWorker, startMiniflare } from "../../../../local/testing/miniflare.ts";
import { parseExamples } from "../../../../local/testing/page-examples.ts";

type State = {
  items: { key: string; value: unknown }[];
  emailed: string[];
  emailedAtMs: number[];
  errors: string[];
};

const bundles = new Map<string, string>();

async function bundleRecipe(heading: string): Promise<string> {
  const [, section = ""] = readFileSync(join(ROOT, "docs/recipes.md"), "utf8").split(
    `## ${heading}`,
  );
  const recipe = parseExamples(section)[0]
    ?.code.replace("edge-kv-patterns/durable-objects", "../../../../durable-objects/index.ts")
    .replace("edge-kv-patterns", "./host.ts")
    .replace("export default", "const recipe =");
  const source = `import { authenticate, emailTicket, host, log as console, scheduler, verifyGame } from "./host.ts";
    ${recipe}
    export default host(recipe);`;
  const { code } = await transform(source, { loader: "ts" });
  return await bundleSource(code, { dir: import.meta.dirname });
}

/** Starts the recipe with an empty store, until the end of the test. */
export async function startRecipe(heading: string, bindings = {}) {
  const script = bundles.get(heading) ?? (await bundleRecipe(heading));
  bundles.set(heading, script);
  const durableObjects = { SSTABLE_STORE: { className: "SstableStore", useSQLite: true } };
  const miniflare = startMiniflare([{ ...moduleWorker(script), durableObjects, bindings }]);
  onTestFinished(() => miniflare.dispose());
  /** With `?steps=`, returns the name of the last step, or the status if the recipe needed fewer steps. */
  const post = async (path: string) =>
    (await miniflare.dispatchFetch(`http://app${path}`, { method: "POST" })).json();
  const state = async () => (await post("/state")) as State;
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
