/**
 * @module
 * The deployed Worker, with a clock that a test can put forward, and with Durable Objects that count what they are billed for.
 *
 * `POST /observed/pass/{ms}` lets time pass: alarms that become due run now. `POST /observed/evict` removes all objects from
 * memory, as the platform does when they are idle. `POST /observed/tick` does what a cron trigger does. All of them, and
 * `GET /observed`, return an `Observation`.
 */
import type { DurableObject } from "cloudflare:workers";
import type { WorkerEnv } from "../../../shared/config/read-binding.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { createApp } from "../../app.ts";
import * as deployed from "../../index.ts";
import { createDepsFor } from "../deps.ts";

export interface Observation {
  /** Objects with an alarm, and in how many milliseconds it is due. */
  readonly alarms: readonly { readonly object: string; readonly inMs: number }[];
  /** Object calls, alarms and background work that are still running. */
  readonly running: number;
  /** Rows that objects have written, by class. An alarm that is set counts as one. */
  readonly rows: Readonly<Record<string, number>>;
  /** Calls of objects and their alarms, by class. */
  readonly calls: Readonly<Record<string, number>>;
}

const seen = {
  aheadMs: 0,
  running: 0,
  /** Requests since the start, and those that have no response yet. */
  requests: 0,
  open: 0,
  rows: {} as Record<string, number>,
  calls: {} as Record<string, number>,
  /** The class of each object, by its id. */
  objects: new Map<string, string>(),
};

function count(counts: Record<string, number>, name: string, by = 1): void {
  if (by > 0) counts[name] = (counts[name] ?? 0) + by;
}

const machineNow = Date.now;
Date.now = () => machineNow() + seen.aheadMs;

/** Counts work as running until it ends. */
function track<Reply>(work: Reply): Reply {
  const end = () => {
    seen.running -= 1;
  };
  seen.running += 1;
  Promise.resolve(work).then(end, end);
  return work;
}

/** The alarm by the machine's clock, which the platform follows. */
interface MachineAlarm {
  get(): Promise<number | null>;
  set(atMs: number): Promise<void>;
}

function observeStorage({ storage }: DurableObjectState, name: string): MachineAlarm {
  const exec = storage.sql.exec.bind(storage.sql);
  Object.assign(storage.sql, {
    exec(query: string, ...bindings: unknown[]) {
      const cursor = exec(query, ...bindings);
      count(seen.rows, name, cursor.rowsWritten);
      return cursor;
    },
  });
  const put = storage.put.bind(storage) as (...given: unknown[]) => Promise<void>;
  const alarm = { get: storage.getAlarm.bind(storage), set: storage.setAlarm.bind(storage) };
  Object.assign(storage, {
    async put(...given: unknown[]) {
      count(seen.rows, name);
      await put(...given);
    },
    async setAlarm(at: number) {
      count(seen.rows, name);
      await alarm.set(at - seen.aheadMs);
    },
    async getAlarm() {
      const atMs = await alarm.get();
      return atMs === null ? null : atMs + seen.aheadMs;
    },
  });
  return alarm;
}

const send = globalThis.fetch;
Object.assign(globalThis, {
  /** Lua scripts read a clock that advances with the test's clock, and so does this command. */
  fetch(to: string, init?: RequestInit) {
    if (init?.body !== '["TIME"]') return send(to, init);
    const aheadS = Math.round(seen.aheadMs / 1_000);
    const script = `local t = redis.call('TIME') return { string.format('%.0f', t[1] + ${aheadS}), t[2] }`;
    return send(to, { ...init, body: JSON.stringify(["EVAL", script, 0]) });
  },
});

type ObjectClass = new (state: DurableObjectState, env: WorkerEnv) => DurableObject<WorkerEnv>;

/** Includes inherited methods. */
function methodsOf(prototype: object): string[] {
  if (prototype === Object.prototype) return [];
  const inherited = methodsOf(Object.getPrototypeOf(prototype));
  return [...new Set([...Object.getOwnPropertyNames(prototype), ...inherited])];
}

function observed(Base: ObjectClass, name: string): ObjectClass {
  const Observed = class extends (Base as typeof DurableObject<WorkerEnv>) {
    readonly #alarm: MachineAlarm;

    constructor(state: DurableObjectState, env: WorkerEnv) {
      const alarm = observeStorage(state, name);
      super(state, env);
      this.#alarm = alarm;
      seen.objects.set(String(state.id), name);
    }

    /** Returns the milliseconds until the alarm is due, or null if there is none. */
    async observedPass(ms: number): Promise<number | null> {
      const atMs = await this.#alarm.get();
      if (atMs === null) return null;
      if (ms > 0) await this.#alarm.set(Math.max(machineNow(), atMs - ms));
      return Math.max(0, atMs - ms - machineNow());
    }

    async observedEvict(): Promise<void> {
      this.ctx.abort("evicted");
    }
  };
  for (const method of methodsOf(Base.prototype)) {
    if (method === "constructor") continue;
    const called = Reflect.get(Base.prototype, method) as (...given: unknown[]) => unknown;
    Reflect.set(Observed.prototype, method, function (this: object, ...given: unknown[]) {
      count(seen.calls, name);
      return track(called.apply(this, given));
    });
  }
  return Observed;
}

export const LimitCounter = observed(deployed.LimitCounter, "LimitCounter");
export const LockServer = observed(deployed.LockServer, "LockServer");
export const MetricsHub = observed(deployed.MetricsHub, "MetricsHub");
export const QuorumKeeper = observed(deployed.QuorumKeeper, "QuorumKeeper");
export const RingCoordinator = observed(deployed.RingCoordinator, "RingCoordinator");
export const ShardDirectory = observed(deployed.ShardDirectory, "ShardDirectory");
export const SstableStore = observed(deployed.SstableStore, "SstableStore");
export const StreamMonitor = observed(deployed.StreamMonitor, "StreamMonitor");

interface ObservedStub {
  observedPass(ms: number): Promise<number | null>;
  observedEvict(): Promise<void>;
}

/** Calls all objects that have ever run. */
async function everyObject<Reply>(env: Env, call: (stub: ObservedStub) => Promise<Reply>) {
  return await Promise.all(
    [...seen.objects].map(async ([id, name]) => {
      const binding = name.replace(/(?<=.)[A-Z]/g, "_$&").toUpperCase();
      const namespace = Reflect.get(env, binding) as DurableObjectNamespace;
      const stub = namespace.get(namespace.idFromString(id)) as unknown as ObservedStub;
      return { object: `${name} ${id.slice(0, 6)}`, reply: await call(stub) };
    }),
  );
}

async function observe(env: Env, passMs: number): Promise<Observation> {
  seen.aheadMs += passMs;
  const all = await everyObject(env, (stub) => stub.observedPass(passMs));
  const alarms = all.flatMap(({ object, reply: inMs }) =>
    inMs === null ? [] : [{ object, inMs }],
  );
  return { alarms, running: seen.running, rows: seen.rows, calls: seen.calls };
}

/** Isolates deliver their counts after a pause. Here it ends as soon as a series of requests does. */
async function pause(): Promise<void> {
  for (let before = -1; seen.open > 0 || before !== seen.requests;) {
    before = seen.requests;
    await sleep(50);
  }
}

const app = createApp(createDepsFor(pause));

export const observedWorker = {
  async fetch(request, env, context) {
    const [, control, work, ms = "0"] = new URL(request.url).pathname.split("/");
    const tracked = {
      waitUntil: (later: Promise<unknown>) => context.waitUntil(track(later)),
      passThroughOnException() {},
      props: {},
    } as ExecutionContext;
    if (control !== "observed") {
      seen.requests += 1;
      seen.open += 1;
      try {
        return await app.fetch(request, env, tracked);
      } finally {
        seen.open -= 1;
      }
    }
    if (work === "evict") await everyObject(env, (stub) => stub.observedEvict().catch(() => {}));
    return Response.json(await observe(env, Number(ms)));
  },
} satisfies ExportedHandler<Env>;
