/**
 * @module
 * What a program holds for a time must be extended in time, also while its work computes without a pause: then no timer of
 * this thread fires. So another thread has the next request, and sends it again and again while it hears nothing from this
 * one. It ends with the process. Browsers, Workers and Node before 20.16 have no such thread.
 */
import { type Input, requestOf } from "./request.ts";
import type { Route } from "./routes.ts";

/**
 * Hands over the request that extends what is held under this id, instead of the one before. `heldMs` is 0 when nothing is held
 * any more. Returns whether there is such a thread.
 *
 * @param id that nothing else in this process has
 */
export type HeartbeatThread = (id: string, heldMs: number, route: Route, input: Input) => boolean;

/**
 * Node runs it as CommonJS, Deno and some options of Node as an ES module. It is a text because what bundlers and coverage
 * tools put into a function does not exist in the thread.
 *
 * It sends after 45 % of the time for which something is held: later than this thread, and early enough for a second attempt.
 * A program that hangs must not keep things for ever, so it ends after 10 minutes.
 */
const SOURCE = `
const timers = new Map();
process.getBuiltinModule("node:worker_threads").parentPort.on("message", ({ id, heldMs, url, init }) => {
  clearInterval(timers.get(id));
  timers.delete(id);
  if (!heldMs) return;
  const everyMs = heldMs * 0.45;
  let timesLeft = 600_000 / everyMs;
  const timer = setInterval(() => {
    if (timesLeft < 1) return clearInterval(timer);
    timesLeft -= 1;
    fetch(url, { ...init, signal: AbortSignal.timeout(everyMs) }).then((response) => response.text()).catch(() => {});
  }, everyMs);
  timers.set(id, timer);
});`;

interface Thread {
  on(event: "error", listener: () => void): void;
  postMessage(message: unknown): void;
  unref(): void;
}

interface NodeGlobals {
  readonly process: {
    readonly execArgv: readonly string[];
    getBuiltinModule(name: string): { Worker: new (source: string, options: object) => Thread };
  };
}

/** One for all clients. Null if there can be none. */
let thread: Thread | null | undefined;

export function newHeartbeatThread(service: Parameters<typeof requestOf>[0]): HeartbeatThread {
  return (id, heldMs, route, input) => {
    const request = requestOf(service, route, input);
    if (thread === undefined) thread = startThread();
    if (!thread || request === null) return false;
    const { url, method, headers, body } = request;
    thread.postMessage({ id, heldMs, url, init: { method, headers, body, redirect: "manual" } });
    return true;
  };
}

function startThread(): Thread | null {
  try {
    const { process } = globalThis as unknown as NodeGlobals;
    const { Worker } = process.getBuiltinModule("node:worker_threads");
    // The program's other options may load modules that must not run twice.
    const execArgv = process.execArgv.filter((option) => option === "--use-env-proxy");
    const started = new Worker(SOURCE, { eval: true, execArgv, name: "edge-kv-patterns" });
    // Without a listener, an error in the thread would end the process.
    started.on("error", () => {
      thread = null;
    });
    started.unref();
    return started;
  } catch {
    return null;
  }
}
