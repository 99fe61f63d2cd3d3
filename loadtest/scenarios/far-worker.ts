/**
 * @module
 * Starts a Worker that is far from the stores of the lab's stack. Its small entry module imports the service's usual
 * bundle, and wraps it in `far-env.ts`.
 */
import { cp, readFile, rename, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { IS_PACKAGE, ROOT } from "../../local/command-support/install-location.ts";
import type { ExtraWorker, StartWorker } from "../runner/stack/extra-workers.ts";
import { DELAY_BINDING, DELAYED_CALLS_PATH, type DelayedCalls, SET_DELAY_PATH } from "./far-env.ts";

/** The round-trip time between the Worker and its stores. */
export const DISTANCE_MS = 30;

const SERVICE_MODULE = "service.mjs";

/**
 * What a far Worker can run: the service as it is, the service with a sorted store that can be reset, or an app that uses
 * the library. Each entry is code that defines `worker`, a `Handler`.
 */
export const FAR_ENTRIES = {
  service: `import worker from "./${SERVICE_MODULE}";`,
  outage: `
    import service, { SstableStore as Store } from "./${SERVICE_MODULE}";
    import { resettable, withResets } from "./loadtest/scenarios/outage/resettable-store";
    export const SstableStore = resettable(Store);
    const worker = withResets(service);`,
  "hot-key": `
    import { patterns } from "./functions/library/patterns";
    import { createWorker } from "./loadtest/scenarios/hot-key/worker";
    const worker = createWorker(patterns);`,
};
export type FarEntry = keyof typeof FAR_ENTRIES;

/** Where the package keeps a bundled entry, relative to its root. */
export const shippedEntryPath = (entry: string): string => join("far-workers", `${entry}.js`);

export interface FarWorkerOptions {
  readonly entry: FarEntry;
  /** All isolates share the same Durable Objects. */
  readonly isolates: number;
  readonly delayMs: number;
  readonly bindings?: Readonly<Record<string, string>>;
}

export interface FarWorker extends ExtraWorker, AsyncDisposable {
  /** Returns the totals of all isolates so far. */
  delayedCalls(): Promise<DelayedCalls>;
  /** Changes the round-trip time for all later requests. */
  setDelay(delayMs: number): Promise<void>;
}

/** @param startWorker the method of the lab's own stack */
export async function startFarWorker(
  startWorker: StartWorker,
  { entry, isolates, delayMs, bindings }: FarWorkerOptions,
): Promise<FarWorker> {
  const code = IS_PACKAGE
    ? await readFile(join(ROOT, shippedEntryPath(entry)), "utf8")
    : await bundleFarEntry(FAR_ENTRIES[entry]);
  const worker = await startWorker({
    isolates,
    bindings: { ...bindings, [DELAY_BINDING]: String(delayMs) },
    async writeBundle(dir, { serviceDir }) {
      await cp(serviceDir, dir, { recursive: true });
      await rename(join(dir, "index.js"), join(dir, SERVICE_MODULE));
      await writeFile(join(dir, "index.js"), code);
    },
  });
  return {
    ...worker,
    [Symbol.asyncDispose]: () => worker.stop(),
    delayedCalls: () => sumDelayedCalls(worker.urls),
    async setDelay(ms) {
      for (const url of worker.urls)
        await fetch(`${url}${SET_DELAY_PATH}?ms=${ms}`, { method: "POST" });
    },
  };
}

async function sumDelayedCalls(urls: readonly string[]): Promise<DelayedCalls> {
  const totals: DelayedCalls = {};
  for (const url of urls) {
    const counts = (await (await fetch(url + DELAYED_CALLS_PATH)).json()) as DelayedCalls;
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  }
  return totals;
}

/** Needs a checkout. The package ships the results, and does not install esbuild. */
export async function bundleFarEntry(entryCode: string): Promise<string> {
  const { build }: typeof import("esbuild") = createRequire(import.meta.url)("esbuild");
  const contents = `
    import { far } from "./loadtest/scenarios/far-env";
    ${entryCode}
    export * from "./${SERVICE_MODULE}";
    export default far(worker);`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: ROOT },
    bundle: true,
    write: false,
    minify: true,
    format: "esm",
    conditions: ["workerd", "worker"],
    loader: { ".lua": "text", ".sql": "text" },
    external: ["cloudflare:*", "node:*", `./${SERVICE_MODULE}`],
  });
  return outputFiles[0]?.text ?? "";
}
