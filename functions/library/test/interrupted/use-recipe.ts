/** @module Runs a recipe of `docs/recipes/`, as it stands, in the Worker of `host.ts`. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { beforeEach } from "vitest";
import { ROOT } from "../../../../local/command-support/install-location.ts";
import { parseExamples } from "../../../../local/testing/pages/page-examples.ts";
import { bundleSource } from "../../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, startMiniflare } from "../../../../local/testing/processes/miniflare.ts";
import { useStarted } from "../../../../local/testing/stores/use-test-stores.ts";

type State = {
  items: { key: string; value: unknown }[];
  errors: string[];
};

const UNCOMPRESSED_POST = { method: "POST", headers: { "Accept-Encoding": "identity" } };

async function bundleRecipe(page: string): Promise<string> {
  const recipe = parseExamples(readFileSync(join(ROOT, "docs/recipes", page), "utf8"))[0]
    ?.code.replace('"edge-kv-patterns"', '"./host.ts"')
    .replace("export default", "const recipe =");
  const source = `import { authenticate, host, log as console, verifyGame } from "./host.ts";
    ${recipe}
    export default host(recipe);`;
  const { code } = await transform(source, { loader: "ts" });
  return await bundleSource(code, { dir: import.meta.dirname });
}

/** Runs the recipe for a file or suite. Each test starts with empty stores. */
export function useRecipe(page: string, bindings = {}) {
  const durableObjects = { SSTABLE_STORE: { className: "SstableStore", useSQLite: true } };
  const miniflare = useStarted(
    async () =>
      startMiniflare([{ ...moduleWorker(await bundleRecipe(page)), durableObjects, bindings }]),
    (started) => started.dispose(),
  );
  /** With `?steps=`, returns the name of the last step, or the status if the recipe needed fewer steps. */
  const post = async (path: string) =>
    (await miniflare.dispatchFetch(`http://app${path}`, UNCOMPRESSED_POST)).json();
  beforeEach(() => post("/reset"));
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
