/**
 * @module
 * Hosts a recipe that uses a store and perhaps a queue. After each step, it waits for the test, which may kill the
 * runtime instead of responding. The recipe's own requests also go to the test, and never to the network.
 */
import { env } from "cloudflare:workers";
import {
  type Handlers,
  PermanentError,
  consumers as realConsumers,
} from "../../../line-streams/consumers/index.ts";
import { patterns as realPatterns, type Store } from "../../index.ts";

export { PermanentError, RetryAfterError } from "../../../line-streams/consumers/index.ts";
export { KvError } from "../../index.ts";

const callTest = (binding: "STEPS" | "OUTSIDE", url: string, init?: RequestInit) =>
  (Reflect.get(env, binding) as Fetcher).fetch(url, init);

async function step<Result>(name: string, work: Promise<Result>): Promise<Result> {
  const result = await work;
  await callTest("STEPS", `http://test/${name}`);
  return result;
}

function inSteps<Target extends object>(kind: string, target: Target): Target {
  return new Proxy(Object.create(null), {
    get:
      (_, method: string) =>
      (...args: unknown[]) => {
        const work = Reflect.get<object, string>(target, method).apply(target, args);
        const result = step(`${kind}.${method}`, work);
        return Object.assign(result, {
          async *[Symbol.asyncIterator]() {
            await result;
            yield* work;
          },
        });
      },
  });
}

/** A transaction is two steps: `store.read` ends when its function has returned, and `store.transaction` after its commit. */
function withReadStep(store: Store): Store {
  const transaction: Store["transaction"] = (work, ...options) =>
    store.transaction((tx) => step("store.read", Promise.resolve(work(tx))), ...options);
  return { ...store, transaction };
}

export const patternsOf = () => patterns;

function patterns(bindings: object) {
  const kv = realPatterns(bindings, { deadlineMs: 30_000 });
  return {
    store: (name: string) => inSteps("store", withReadStep(kv.store(name))),
    topic: (name: string) => inSteps("topic", kv.topic(name)),
    leaderboard: (...args: Parameters<typeof kv.leaderboard>) =>
      inSteps("board", kv.leaderboard(...args)),
  };
}

/** Redelivers sooner after a crash than the recipe would. */
export function consumers(handlers: Handlers<object>) {
  for (const topic of Object.values(handlers))
    for (const [name, group] of Object.entries(topic)) {
      if (!["sender", "exporter", "releaser", "payer", "watchdog"].includes(name)) continue;
      const options = typeof group === "function" ? { handle: group } : Object(group);
      Object.assign(topic, { [name]: { ...options, visibilityMs: 5_000 } });
    }
  return realConsumers(handlers);
}

let latestTime = 0;

/** Stops the recipe's clock at the time of the header `Now`, if there is one. The stores keep the real time. */
export function setClock({ headers }: Request): void {
  latestTime = Math.max(latestTime, Number(headers.get("Now")));
}

export class RecipeDate extends Date {
  static override now = () => latestTime || Date.now();
}

const timeouts = new WeakMap<object, AbortController>();

/** Its timeouts end when the test says so, instead of after a real wait. */
export const AbortSignal = {
  any: (signals: AbortSignal[]) => Reflect.get(globalThis, "AbortSignal").any(signals),
  timeout() {
    const controller = new AbortController();
    timeouts.set(controller.signal, controller);
    return controller.signal;
  },
};

/** Its waits end when the test says so. */
export const scheduler = { wait: (ms: number) => callTest("STEPS", `http://test/wait?ms=${ms}`) };

/** Cancels a request when the test ends the wait. A closed socket does not, until the response is written to it. */
export async function callAndLeave(request: Request, worker: Fetcher): Promise<Response> {
  const leaving = new AbortController();
  const { method, headers } = request;
  const init = { method, headers, body: await request.text(), signal: leaving.signal };
  const response = worker.fetch(request.url.replace("?leaves", ""), init);
  await scheduler.wait(0);
  leaving.abort();
  await Promise.allSettled([response]);
  return new Response();
}

/** A response with the header `Hangs` stands for a request that runs into its timeout. */
export async function fetch(url: string, init: RequestInit) {
  const response = await step("fetch", callTest("OUTSIDE", url, init));
  if (response.headers.has("Hangs") && init.signal) timeouts.get(init.signal)?.abort();
  init.signal?.throwIfAborted();
  return response;
}

export async function emailTicket({ id, userId }: { id: string; userId: string }) {
  const init = { method: "POST", headers: { key: id }, body: userId };
  const { ok } = await fetch(`https://mail.example/${userId}`, init);
  if (!ok) throw new Error("The email was rejected.");
}

export async function sendDigest(userId: string, { idempotencyKey }: { idempotencyKey: string }) {
  await emailTicket({ id: idempotencyKey, userId });
}

/** The test's response is the outcome, or an error, which is permanent if its status is 400. */
export async function runExport(
  { id, userId }: { id: string; userId: string },
  { onProgress }: { onProgress(percent: number): Promise<boolean> },
) {
  await onProgress(50);
  const response = await fetch(`https://exports.example/${userId}`, { method: "POST", body: id });
  if (response.ok) return await response.json();
  throw new (response.status === 400 ? PermanentError : Error)(await response.text());
}

/** Streams a chunk for each response of the test, which is the cost so far, or empty at the end. */
export async function* askModel(prompt: string, { signal }: { signal: AbortSignal }) {
  for (;;) {
    const response = await fetch("https://model.example/", { method: "POST", body: prompt });
    signal.throwIfAborted();
    if (!response.ok) throw new Error("The model has failed.");
    const cost = await response.text();
    if (cost === "") return;
    yield { text: `${cost};`, costSoFar: Number(cost) };
  }
}

export const emailLowBalance = (warning: { customerId: string; idempotencyKey: string }) =>
  emailTicket({ id: warning.idempotencyKey, userId: warning.customerId });

export const verifyPayment = (request: Request) => request.json();

export const verifyGame = (request: Request) => request.json();

export const authenticate = ({ headers }: Request) => ({ id: headers.get("User") });

export const sendReminder = (
  { text }: { text: string },
  { idempotencyKey }: { idempotencyKey: string },
) =>
  fetch("https://mail.example/", { method: "POST", headers: { key: idempotencyKey }, body: text });
