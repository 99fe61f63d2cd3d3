/**
 * @module
 * Detects a `kv.cached` inside a loader, which must not get a stale value, and which for the same id would wait for its own
 * caller. Two loaders that wait for each other may run in different isolates, so only their long wait shows.
 *
 * Only `AsyncLocalStorage` can tell such a call from a concurrent one after the loader's first `await`. Browsers and Workers
 * without Node.js compatibility lack it, so there a long wait is logged instead.
 */
import { asRecord } from "../../../kernel/as-record.ts";
import { isolateWide } from "../../../kernel/isolate-wide.ts";
import { warnOnce } from "../../../kernel/warnings.ts";

/** A loader that is nested this deep under its own id is considered recursive. */
const DEPTH_MAX = 8;
/** After waiting this long, warn that the call may be nested in its own loader. */
const NESTED_WAIT_MS = 3_000;
/** After a loader has waited this long for another, warn that they may be waiting for each other. */
const CROSSED_WAIT_MS = 10_000;

interface Load {
  readonly id: string;
  /** Distinguishes the caches of one isolate. */
  readonly cache: string | undefined;
  /** False once the loader has finished. Background work that it started may still run in its async context. */
  isRunning: boolean;
}

/** The subset of `AsyncLocalStorage` that tracks the loads enclosing a call. */
interface LoadStorage {
  run<Result>(loads: readonly Load[], work: () => Result): Result;
  getStore(): readonly Load[] | undefined;
  readonly endsAtAwait?: true;
}

/**
 * The storage is created by the first load, because a Worker takes milliseconds to load `process`, and cache hits
 * should not pay for that.
 */
const sharedState = /* @__PURE__ */ isolateWide<{ context?: LoadStorage }>(
  "cache-loads@1",
  () => ({}),
);

export interface LoadScope {
  /** Whether the loader of the same id encloses the call. */
  readonly isNested: boolean;
  /** Whether any loader encloses the call. */
  readonly isInLoader: boolean;
  run<Value>(load: () => Value | PromiseLike<Value>): Promise<Value>;
  /** Warns if the call has waited suspiciously long for another caller's load. */
  onWait(waitedMs: number): void;
}

/**
 * Must be called before the first `await`.
 *
 * @throws RangeError if the loader is recursive
 */
export function loadScope(id: string, cacheName: (() => string) | undefined): LoadScope {
  const enclosingLoads =
    sharedState.context?.getStore()?.filter(({ isRunning }) => isRunning) ?? [];
  const depth = enclosingLoads.filter(
    (enclosing) => enclosing.id === id && enclosing.cache === cacheName?.(),
  ).length;
  if (depth > 0) {
    const mistake = `kv.cached("${id}") was called inside its own loader`;
    if (depth >= DEPTH_MAX) throw new RangeError(`${mistake}, recursively.`);
    warnOnce(`${mistake}, so it skips the cache. Remove one of the calls, or use two ids.`);
  }
  return {
    isNested: depth > 0,
    isInLoader: enclosingLoads.length > 0,
    async run(load) {
      const currentLoad = { id, cache: cacheName?.(), isRunning: true };
      sharedState.context ??= createLoadStorage();
      try {
        return await sharedState.context.run([...enclosingLoads, currentLoad], load);
      } finally {
        currentLoad.isRunning = false;
      }
    },
    // Any slow load can trigger these warnings, so they omit the id, which may be a secret.
    onWait(waitedMs) {
      if (waitedMs > NESTED_WAIT_MS && sharedState.context?.endsAtAwait) {
        warnOnce(
          "kv.cached is still waiting for another load of the same id. If it was called inside its own loader, or two loaders read each other's id, remove one of the calls. In a Worker, the flag nodejs_compat lets it detect the first.",
        );
      }
      if (waitedMs >= CROSSED_WAIT_MS && enclosingLoads.some(({ isRunning }) => isRunning)) {
        warnOnce(
          "A loader of kv.cached has waited 10 s for another. If two loaders read each other's id, remove one of the calls.",
        );
      }
    },
  };
}

interface NodeProcess {
  getBuiltinModule(name: "node:async_hooks"): { readonly AsyncLocalStorage: new () => LoadStorage };
}

function createLoadStorage(): LoadStorage {
  try {
    const process = asRecord(globalThis)["process"] as NodeProcess;
    return new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)();
  } catch {
    let current: readonly Load[] | undefined;
    return {
      endsAtAwait: true,
      getStore: () => current,
      run(loads, work) {
        const before = current;
        current = loads;
        try {
          return work();
        } finally {
          current = before;
        }
      },
    };
  }
}
