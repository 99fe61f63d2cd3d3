/**
 * @module
 * Runs `app.ts` as if it were far from its stores, without measuring time. Responses are held back and released in waves, each
 * in a tick of its own, so one wave is one round trip.
 */
import { type After, after, sleep, type Timer } from "../../../../shared/kernel/time.ts";

export {
  QuorumKeeper,
  RingCoordinator,
  ShardDirectory,
  StreamMonitor,
} from "../../../../durable-objects/index.ts";

interface App {
  fetch(request: Request, env: object, context: ExecutionContext): Response | Promise<Response>;
}

interface Globals {
  fetch(url: string, init: RequestInit): Promise<Response>;
  setTimeout(work: () => void, ms: number): Timer;
  clearTimeout(timer: Timer | undefined): void;
  readonly Date: Pick<DateConstructor, "now">;
  readonly performance: Pick<Performance, "now">;
}

/** Evaluates the app's bundle from scratch, as a new isolate does. The test appends it. */
declare function loadApp(globals: Globals): App;

/** Added to the app's timers, so that a busy machine causes no retry and no hedged request. */
const GRACE_MS = 5_000;

/**
 * The app's clock. It is set at the start of each visit, ahead of the stores' so that no write expires, and only the
 * app's timers advance it.
 */
let nowMs = 0;
const now = () => nowMs;

interface HeldCall {
  readonly isFetch: boolean;
  readonly arrived: Promise<unknown>;
  readonly release: () => void;
}

const held: HeldCall[] = [];
const timers: Timer[] = [];

function hold<Result>(result: Promise<Result>, isFetch: boolean): Promise<Result> {
  return new Promise((resolve) => {
    held.push({ isFetch, arrived: result.catch(() => {}), release: () => resolve(result) });
  });
}

/** Buffers the body, so that reading it needs no further I/O. */
async function fetchWhole(url: string, init: RequestInit): Promise<Response> {
  const response = await fetch(url, init);
  return new Response(await response.text(), response);
}

function load(send: Globals["fetch"], start: After): App {
  Reflect.deleteProperty(globalThis, Symbol.for("edge-kv-patterns"));
  return loadApp({
    fetch: send,
    Date: Object.assign(class extends Date {}, { now }),
    performance: { now },
    setTimeout(work, ms) {
      const dueAtMs = nowMs + Math.ceil(ms);
      return start(ms, () => {
        nowMs = Math.max(nowMs, dueAtMs);
        work();
      });
    },
    clearTimeout: (timer) => timer?.cancel(),
  });
}

type Stub = Record<string, (...args: unknown[]) => Promise<unknown>>;

function withHeldObjects(env: object): object {
  const holding = (namespace: { getByName(name: string): Stub }) => ({
    getByName: (name: string) =>
      new Proxy(namespace.getByName(name), {
        get:
          (stub, method: string) =>
          (...args: unknown[]) =>
            hold(Promise.resolve(stub[method]?.(...args)), false),
      }),
  });
  return Object.fromEntries(
    Object.entries(env).map(([name, it]) => [name, typeof it === "string" ? it : holding(it)]),
  );
}

let isolate: { readonly app: App; readonly env: object } | undefined;

/** Adds the header `Cost`: the round trips and the subrequests before the response. `?cold` starts a new isolate. */
async function visit(request: Request, env: object, context: ExecutionContext): Promise<Response> {
  if (isolate === undefined || request.url.endsWith("?cold")) {
    const app = load(
      (url, init) => hold(fetchWhole(url, init), true),
      (ms, work) => {
        const timer = after(ms + GRACE_MS, work);
        timers.push(timer);
        return timer;
      },
    );
    isolate = { app, env: withHeldObjects(env) };
  }
  const cost = { trips: 0, requests: 0 };
  let isWaiting = true;
  const responded = Promise.resolve(isolate.app.fetch(request, isolate.env, context)).finally(
    () => {
      isWaiting = false;
    },
  );
  while (isWaiting || held.length > 0) {
    await sleep(1);
    const wave = held.splice(0);
    if (isWaiting && wave.length > 0) {
      cost.trips += 1;
      cost.requests += wave.filter(({ isFetch }) => isFetch).length;
    }
    await Promise.all(wave.map(({ arrived }) => arrived));
    for (const { release } of wave) {
      release();
      await sleep(1);
    }
  }
  for (const timer of timers.splice(0)) timer.cancel();
  const response = await responded;
  const counted = new Response(response.body, response);
  counted.headers.set("Cost", JSON.stringify(cost));
  return counted;
}

const bodies: string[] = [];
let nearApp: App | undefined;
let nearGraceMs = 0;

/** An isolate of its own, whose calls are not held back. */
async function visitNear(request: Request, env: object, context: ExecutionContext) {
  nearApp ??= load(
    (url, init) => {
      bodies.push(String(init.body));
      return fetch(url, init);
    },
    (ms, work) => after(ms + nearGraceMs, work),
  );
  return await nearApp.fetch(request, env, context);
}

let openGate: (() => void) | undefined;
let gate: Promise<void> | undefined;

/**
 * The worst case for keeping requests apart: two of them wait for one promise, and then call the same `patterns(env)`. Returns the
 * bodies that the isolate has sent.
 */
async function visitTogether(request: Request, env: object, context: ExecutionContext) {
  const isFirst = gate === undefined;
  gate ??= new Promise((resolve) => {
    openGate = resolve;
  });
  // The runtime cancels a request that has no I/O of its own.
  const keepAlive = after(60_000, () => {});
  if (!isFirst) openGate?.();
  await gate;
  // If a batch waited for a timer, however short, it would still be open when the other request resumes.
  nearGraceMs = GRACE_MS;
  keepAlive.cancel();
  const { status } = await visitNear(request, env, context);
  nearGraceMs = 0;
  return Response.json(bodies, { status });
}

export const host = {
  fetch(request: Request, env: object, context: ExecutionContext): Promise<Response> {
    const { search } = new URL(request.url);
    nowMs = Math.max(nowMs, Date.now() + GRACE_MS);
    if (search === "?sent") return Promise.resolve(Response.json(bodies.splice(0)));
    if (search === "?near") return visitNear(request, env, context);
    return (search === "?together" ? visitTogether : visit)(request, env, context);
  },
};
