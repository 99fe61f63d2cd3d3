/**
 * @module
 * The thread of one virtual user. A k6 script blocks while it waits for a response, so it cannot share an event loop.
 * The thread hands each request to the main thread, and sleeps until the response is there.
 */
import { flushCompileCache } from "node:module";
import { isAsyncFunction } from "node:util/types";
import { parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { unsupported } from "./k6-modules.ts";
import {
  type Command,
  type HttpResult,
  type Reply,
  SHARED,
  type ThreadData,
  type ThreadMessage,
  type ThreadRequest,
} from "./messages.ts";
import { createSandbox, type SandboxHost } from "./sandbox.ts";

const { replies, shared, iterations }: ThreadData = workerData;
const sources = new Map<string, string>();
const lines: string[] = [];
let script: object = {};
let scenario: ReturnType<SandboxHost["scenario"]> | null = null;
let failedChecks = 0;
let userId = 0;
const evaluateScript = createSandbox(createHost());

// With this module in the cache, the other threads start without loading the type stripper.
flushCompileCache();

parentPort?.on("message", async (command: Command) => {
  failedChecks = 0;
  try {
    const json = JSON.stringify(await perform(command)) ?? "null";
    post({ kind: "done", json, failedChecks });
  } catch (error) {
    post({ kind: "failed", error: String(error) });
  }
});

function post(request: ThreadRequest): void {
  parentPort?.postMessage({ request, lines: lines.splice(0) } satisfies ThreadMessage);
}

function postAndWait<Value>(request: ThreadRequest): Value {
  Atomics.store(shared, SHARED.hasReply, 0);
  post(request);
  // Loop, because the notification for the previous reply can arrive late.
  while (Atomics.load(shared, SHARED.hasReply) === 0) Atomics.wait(shared, SHARED.hasReply, 0);
  const reply: Reply<Value> = receiveMessageOnPort(replies)?.message;
  if ("error" in reply) throw new Error(reply.error);
  return reply.value;
}

async function perform(command: Command): Promise<unknown> {
  scenario = null;
  if (command.kind === "load") {
    userId = command.id;
    script = await evaluateScript(command.job);
    return Reflect.get(script, "options");
  }
  const data: unknown = JSON.parse(command.data);
  if (command.kind === "call") return callExport(command.name, data);
  for (let own = 0; command.isShared || own < command.iterations; own += 1) {
    const iterationInTest = Atomics.add(iterations, 0, 1);
    if (command.isShared && iterationInTest >= command.iterations) break;
    scenario = { startTime: command.startMs, iterationInTest };
    callExport(command.name, data);
  }
  return null;
}

function callExport(name: string, data: unknown): unknown {
  const exported: unknown = Reflect.get(script, name);
  if (typeof exported !== "function") throw unsupported(`a script without the function ${name}`);
  if (isAsyncFunction(exported)) throw unsupported(`the asynchronous function ${name}`);
  return exported(data);
}

function createHost(): SandboxHost {
  return {
    get id() {
      return userId;
    },
    scenario() {
      if (scenario === null) throw unsupported("exec.scenario outside the scenario");
      return scenario;
    },
    send: (requests) => postAndWait<readonly HttpResult[]>({ kind: "send", requests }),
    sleep: (ms) => void Atomics.wait(shared, SHARED.never, 0, ms),
    onFailedCheck() {
      failedChecks += 1;
    },
    read(url) {
      const source = sources.get(url) ?? postAndWait<string>({ kind: "read", url });
      sources.set(url, source);
      return source;
    },
    print: (line) => void lines.push(line),
  };
}
