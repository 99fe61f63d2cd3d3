/**
 * @module
 * A Worker whose stores a test can crash, damage and watch. Its clock can be put forward, and a store's alarm fires only
 * when the test rings it, unless the store's name starts with `timed`. Ringing follows the rules of `ExactAlarms`.
 */
import { Hono } from "hono";
import { LsmStore } from "../../../../durable-objects/bloom-sstable/lsm-store.ts";
import { SstableStore as Base } from "../../../../durable-objects/bloom-sstable/sstable-store.ts";
import { Committer } from "../../../../durable-objects/bloom-sstable/write/committer.ts";
import { ExactAlarms } from "../../../../local/testing/stores/exact-alarms.ts";
import type { BatchOperation, BatchOptions } from "../../../../shared/client/index.ts";
import {
  registeredSender,
  type TopicSender,
} from "../../../../shared/protocols/outbox/topic-sender.ts";
import { bloomSstable } from "../../../bloom-sstable/index.ts";
import { consumers } from "../../../line-streams/consumers/index.ts";
import { lineStreams } from "../../../line-streams/index.ts";
import { storeSender } from "../../../line-streams/store-sender.ts";
import { depsFor } from "../../../runtime/deps.ts";
import { tooling } from "../../../tooling/index.ts";
import { patternsOf } from "../../patterns-of.ts";

interface Env {
  readonly SSTABLE_STORE: DurableObjectNamespace<SstableStore>;
}

export const StreamMonitor = consumers({
  handled: { group() {} },
  ...Object.fromEntries(
    Array.from({ length: 8 }, (_, at) => [
      `handled-${at}`,
      { retentionMs: 86_400_000, first() {}, second() {} },
    ]),
  ),
});

const patterns = patternsOf(bloomSstable);

type Batch = BatchOptions & { readonly operations: readonly BatchOperation[] };

/** When a store crashes during its next batch. A commit that is not on disk yet may or may not survive. */
type CrashPoint = "before-commit" | "after-commit" | "on-disk";

/**
 * What happens to the sends to a topic. `lost` is a send that is applied but whose every response is lost. The others
 * wait, before or after the topic has the messages, until the fault is removed.
 */
type SendFault = "lost" | "hold-before" | "hold-after";

const world = {
  isHoldingAlarms: false,
  isRejectingAlarms: false,
  /** By object name. */
  sending: new Map<string, Set<object>>(),
  crashPoints: new Map<string, CrashPoint>(),
  /** How many group commits have had both applied and rejected batches. */
  mixedCommits: 0,
  sendFaults: new Map<string, SendFault>(),
  /** How many of the next requests to Redis are rejected, or lose their response. */
  redis: { rejects: 0, loses: 0 },
  /** The latest request to Redis that carried a lane's send. */
  lastSend: {},
  /** What each call and alarm of a store has used. */
  events: [] as ReturnType<typeof newEvent>[],
  log: [] as string[],
};

const newEvent = (method: string) => ({
  method,
  sends: 0,
  redis: 0,
  r2: 0,
  rowsWritten: 0,
  alarms: 0,
});
const currentEvent = () => world.events.at(-1) ?? newEvent("none");

const alarms = new ExactAlarms();
Object.assign(globalThis, { setTimeout: alarms.setTimeout });
Date.now = alarms.now;
const record = (line: unknown) => void world.log.push(String(line));
Object.assign(console, { warn: record, error: record });

const realSetTimeout = globalThis.setTimeout;
const realFetch = globalThis.fetch;
Object.assign(globalThis, {
  async fetch(to: string, init?: RequestInit) {
    currentEvent().redis += 1;
    if (String(init?.body).includes("turn:"))
      world.lastSend = { url: to, headers: [...new Headers(init?.headers)], body: init?.body };
    if (world.redis.rejects-- > 0) return await realFetch(to, { ...init, headers: {} });
    const response = await realFetch(to, init);
    // A probe that succeeds keeps the retries going, which takes the most requests.
    if (String(init?.body).includes("PING") || world.redis.loses-- <= 0) return response;
    await response.text();
    throw new Error("Network connection lost.");
  },
});

const { removeOrphans } = LsmStore.prototype;
/** This is the last step of an alarm's work. */
LsmStore.prototype.removeOrphans = async function () {
  while (world.isHoldingAlarms) await scheduler.wait(5);
  await removeOrphans.call(this);
};

const { commit } = Committer.prototype;
Committer.prototype.commit = function (group) {
  const results = commit.call(this, group);
  const kinds = results.map((result) => Reflect.get(result, "kind"));
  if (kinds.includes("written") && kinds.includes("refused")) world.mixedCommits += 1;
  return results;
};

const objectNames = new WeakMap<object, string>();

const faultySender: TopicSender = {
  ...storeSender,
  async send(host, send) {
    const running = world.sending.get(objectNames.get(host.env) ?? "");
    const fault = () => world.sendFaults.get(send.to.topic);
    const hold = async (at: SendFault) => {
      while (fault() === at) {
        running?.delete(send);
        await scheduler.wait(5);
      }
      running?.add(send);
    };
    currentEvent().sends += 1;
    await hold("hold-before");
    const result = await storeSender.send(host, send);
    await hold("hold-after");
    running?.delete(send);
    return fault() === "lost" ? { kind: "failed", code: "redis_unavailable" } : result;
  },
};
registeredSender.sender = faultySender;

function observe({ storage, id: { name = "" } }: DurableObjectState): void {
  const exec = storage.sql.exec.bind(storage.sql);
  const setAlarm = storage.setAlarm.bind(storage);
  const isStore = name.includes("/");
  if (isStore) world.events.push(newEvent("constructor"));
  world.sending.set(name, new Set());
  Object.assign(storage.sql, {
    exec(query: string, ...bindings: unknown[]) {
      const cursor = exec(query, ...bindings);
      if (isStore) currentEvent().rowsWritten += cursor.rowsWritten;
      return cursor;
    },
  });
  Object.assign(storage, {
    getAlarm: async () => alarms.get(name),
    async setAlarm(atMs: number) {
      if (isStore && world.isRejectingAlarms) throw new Error("Exceeded allowed rows written.");
      if (isStore) currentEvent().alarms += 1;
      alarms.set(name, atMs);
      if (name.includes("/timed")) await setAlarm(atMs - alarms.aheadMs);
    },
  });
}

function countedBucket(bucket: R2Bucket): R2Bucket {
  return new Proxy(bucket, {
    get:
      (_, method) =>
      (...args: unknown[]) => {
        currentEvent().r2 += 1;
        return Reflect.apply(Reflect.get(bucket, method), bucket, args);
      },
  });
}

export class SstableStore extends Base {
  constructor(ctx: DurableObjectState, env: { readonly SSTABLES?: R2Bucket }) {
    const own = { ...env, SSTABLES: env.SSTABLES && countedBucket(env.SSTABLES) };
    objectNames.set(own, ctx.id.name ?? "");
    observe(ctx);
    if (ctx.id.name?.includes("small"))
      Reflect.apply(
        Reflect.get(ctx.storage.sql, "setMaxPageCountForTest"),
        ctx.storage.sql,
        [3_000],
      );
    super(ctx, own);
  }

  override async applyBatch(...args: Parameters<Base["applyBatch"]>) {
    const name = this.ctx.id.name ?? "";
    const point = world.crashPoints.get(name);
    world.crashPoints.delete(name);
    if (point === "before-commit") this.crash();
    const written = await super.applyBatch(...args);
    if (point === "on-disk") await this.ctx.storage.sync();
    if (point !== undefined) this.crash();
    return written;
  }

  async ring(): Promise<void> {
    await this.alarm();
  }

  crash(): void {
    world.sending.delete(this.ctx.id.name ?? "");
    this.ctx.abort("crashed");
  }

  /** Returns the rows, or the message of the error. */
  sql(query: string): string {
    try {
      return JSON.stringify([...this.ctx.storage.sql.exec(query).raw()]);
    } catch (error) {
      return JSON.stringify(String(error));
    }
  }
}

/** Whether a method is starting others, as `many` does. They belong to its event. */
let isNested = false;
const EVENTS = [
  "alarm",
  "applyBatch",
  "many",
  "get",
  "flush",
  "stats",
  "erase",
  "writeWithTimer",
] as const;
for (const method of EVENTS) {
  const original = SstableStore.prototype[method];
  Reflect.set(SstableStore.prototype, method, function (this: SstableStore, ...args: unknown[]) {
    const run = () => Reflect.apply(original, this, args);
    if (isNested) return run();
    // An event that has woken the object includes its constructor.
    if (currentEvent().method === "constructor") currentEvent().method = method;
    else world.events.push(newEvent(method));
    isNested = true;
    try {
      return run();
    } finally {
      isNested = false;
    }
  });
}

async function settle(): Promise<void> {
  while ([...world.sending.values()].some(({ size }) => size > 0)) await scheduler.wait(2);
}

const controls = (env: Env) => ({
  settle,
  now: () => Date.now(),
  pass(ms: number) {
    alarms.aheadMs += ms;
  },
  stopClock(isStopped: boolean) {
    const nowMs = Date.now();
    Date.now = isStopped ? () => nowMs : alarms.now;
  },
  alarm: (name: string) => alarms.get(name),
  holdAlarms(isHolding: boolean) {
    world.isHoldingAlarms = isHolding;
  },
  rejectAlarms(isRejecting: boolean) {
    world.isRejectingAlarms = isRejecting;
  },
  /** Rings an alarm, and returns whether its handler threw, so that Cloudflare would retry it. */
  async failsToRing(name: string) {
    const ringing = alarms.ring(name, () => env.SSTABLE_STORE.getByName(name).ring());
    return await ringing
      .then(
        () => false,
        () => true,
      )
      .finally(settle);
  },
  /** Makes long timeouts ten times longer, so that a stalled machine does not reach them. */
  stretchTimers(isStretched: boolean) {
    const stretched = (run: () => void, ms: number) =>
      realSetTimeout(run, ms < 1_000 ? ms : 10 * ms);
    Object.assign(globalThis, { setTimeout: isStretched ? stretched : realSetTimeout });
  },
  loseAlarm: (name: string) => alarms.delete(name),
  /** The sends count as part of the handler, which on Cloudflare may outlast them. */
  ring: (name: string) =>
    alarms.ring(name, () => env.SSTABLE_STORE.getByName(name).ring().then(settle)),
  /** Runs an alarm that was set before this runtime started. */
  wake: (name: string) => env.SSTABLE_STORE.getByName(name).ring(),
  /** Starts the batches in one tick, so that they share a request. Returns each one's version or error code. */
  batchTogether(tenant: string, store: string, batches: readonly Batch[]) {
    const db = patterns(env, { tenant, deadlineMs: 50_000 }).store(store);
    return Promise.all(
      batches.map(({ operations, ...options }) =>
        db.batch(operations, options).catch(({ code }) => ({ code })),
      ),
    );
  },
  crashInBatch: (name: string, point: CrashPoint) => void world.crashPoints.set(name, point),
  mixedCommits: () => world.mixedCommits,
  async crash(name: string) {
    await env.SSTABLE_STORE.getByName(name)
      .crash()
      .catch(() => {});
  },
  sql: async (name: string, query: string): Promise<unknown> =>
    JSON.parse(await env.SSTABLE_STORE.getByName(name).sql(query)),
  failSends(topic: string, fault: SendFault | null) {
    if (fault === null) world.sendFaults.delete(topic);
    else world.sendFaults.set(topic, fault);
  },
  failRedis: (faults: object) => Object.assign(world.redis, { rejects: 0, loses: 0 }, faults),
  lastSend: () => world.lastSend,
  setSender(isRegistered: boolean) {
    if (isRegistered) registeredSender.sender = faultySender;
    else delete registeredSender.sender;
  },
  takeEvents: () => world.events.splice(0),
  takeLog: () => world.log.splice(0),
  takeSignals: () => depsFor(env, { deadlineMs: 1, waitUntil() {} }).isolate.metrics.drainSigns(),
  takeMetrics: () =>
    JSON.stringify(depsFor(env, { deadlineMs: 1, waitUntil() {} }).isolate.metrics.drain()),
});

const caller = () => ({ tenant: "main", scopes: ["read", "write"] as const });

export const app = new Hono<{ Bindings: Env }>()
  .route("/_kv", tooling({ patterns: [bloomSstable, lineStreams] }))
  .route("/mounted/bloom-sstable", bloomSstable({ caller }))
  .post("/control/:name", async (c) => {
    const control = Reflect.get(controls(c.env), c.req.param("name"));
    return Response.json((await control(...(await c.req.json<unknown[]>()))) ?? null);
  });
