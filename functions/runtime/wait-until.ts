/**
 * @module
 * The runtime's `waitUntil`, for calls that have `env` but no execution context.
 *
 * It comes from `cloudflare:workers`, and that import must be hidden from bundlers. Frameworks bundle routes for Node,
 * where webpack and Vite 7 would fail the build, and Turbopack would replace the import with an error. An app's tests
 * in Node cannot load the module either.
 *
 * If the Worker has one of our Durable Object classes, that has imported the module already. Otherwise it is imported
 * dynamically. `process.getBuiltinModule` is the last resort, for bundlers that break dynamic imports, because reading
 * `process` makes a Worker load Node's modules in the middle of a request.
 */

import { builtinModule } from "../../shared/client/platform/builtin-module.ts";
import { registeredRuntime } from "../../shared/config/exported-objects.ts";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import type { SpanSource } from "../../shared/kernel/batching/current-request.ts";
import { shareInTick } from "../../shared/kernel/batching/share-in-tick.ts";
import { sleep } from "../../shared/kernel/time.ts";
import { warnOnce } from "../../shared/kernel/warnings.ts";

export type WaitUntil = (work: Promise<unknown>) => void;

export interface WorkersModule {
  readonly env?: WorkerEnv;
  readonly waitUntil?: WaitUntil;
  readonly tracing?: Tracing;
}

export const WORKERS_MODULE = "cloudflare:workers";

/**
 * Each dynamic import resolves in a separate tick, which would stop parallel calls from being batched. They therefore
 * share one import.
 */
const sharedImport = /* @__PURE__ */ shareInTick<WorkersModule | undefined>();

let cachedWaitUntil: WaitUntil | undefined;
let importedRuntime: WorkersModule | undefined;

/** Returns the runtime's module. It may be empty until `waitUntil` has been looked up. */
export function loadedRuntime(): SpanSource {
  return importedRuntime ?? registeredRuntime;
}

/**
 * Keeps the current request alive until `work` has ended. The runtime's function is looked up only here, because
 * most calls have no such work.
 *
 * @returns a promise if the lookup is still running. Await it before the request can end.
 */
export function keepAlive(work: Promise<unknown>): Promise<void> | undefined {
  cachedWaitUntil ??= registeredRuntime.waitUntil;
  if (cachedWaitUntil === undefined) return findWaitUntil().then((waitUntil) => waitUntil(work));
  cachedWaitUntil(work);
  return undefined;
}

/**
 * Returns a `waitUntil` that applies to whichever request calls it. Outside a Worker it is a no-op, because background
 * work continues by itself.
 */
export async function findWaitUntil(): Promise<WaitUntil> {
  cachedWaitUntil ??= registeredRuntime.waitUntil ?? (await importWaitUntil());
  return cachedWaitUntil;
}

async function importWaitUntil(): Promise<WaitUntil> {
  const imported = await sharedImport(WORKERS_MODULE, () => tryImport(WORKERS_MODULE));
  importedRuntime = imported?.waitUntil ? imported : builtinModule<WorkersModule>(WORKERS_MODULE);
  const waitUntil = importedRuntime?.waitUntil;
  if (waitUntil === undefined && "WebSocketPair" in globalThis) {
    warnOnce(
      "edge-kv-patterns cannot load waitUntil from cloudflare:workers, so work after the response may be cancelled: consumers start late, and a lock may stay held until it expires. Add the compatibility flag nodejs_compat.",
    );
  }
  return waitUntil ?? (() => {});
}

/** Keeps the current request's pending calls running for `ms`, even after its response. Outside a Worker they do so anyway. */
export async function keepAliveFor(ms: number): Promise<void> {
  if ("WebSocketPair" in globalThis) (await findWaitUntil())(sleep(ms));
}

export async function tryImport(name: string): Promise<WorkersModule | undefined> {
  try {
    return await import(/* webpackIgnore: true */ /* @vite-ignore */ name);
  } catch {
    return undefined;
  }
}
