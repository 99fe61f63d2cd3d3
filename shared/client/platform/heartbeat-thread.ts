/**
 * @module
 * Renews leases from a worker thread while the event loop is blocked and no timer of the main thread can fire. The main
 * thread hands over each renewal request in advance, and the worker thread keeps sending it until it gets an update.
 * The thread exits with the process. It is not available in browsers, Workers, or Node before 20.16.
 */
import { buildRequest, type Input } from "../call/request.ts";
import type { Route } from "../call/routes.ts";

/**
 * Sets the renewal request for this id, replacing the previous one. A `heldMs` of 0 stops the renewals. Returns false
 * if there is no heartbeat thread.
 *
 * @param id unique within this process
 */
export type HeartbeatThread = (id: string, heldMs: number, route: Route, input: Input) => boolean;

/**
 * The thread's code. Node runs it as CommonJS, while Deno and some Node options run it as an ES module. It is a string
 * because bundlers and coverage tools inject helpers into functions, and those would not exist in the thread.
 *
 * It renews after 45% of the lease: later than the main thread would, but early enough for a second attempt. It stops
 * after 10 minutes, so that a hung program does not hold its leases forever.
 */
const SOURCE = `
const timers = new Map();
process.getBuiltinModule("node:worker_threads").parentPort.on("message", ({ id, heldMs, url, init }) => {
  clearInterval(timers.get(id));
  timers.delete(id);
  if (!heldMs) return;
  const everyMs = Math.ceil(heldMs * 0.45);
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

/** Shared by all clients. Null if the runtime cannot start a thread. */
let thread: Thread | null | undefined;

export function newHeartbeatThread(service: Parameters<typeof buildRequest>[0]): HeartbeatThread {
  return (id, heldMs, route, input) => {
    const request = buildRequest(service, route, input);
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
    // Pass on only the proxy option, because the process's other options may preload modules that must not run twice.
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
