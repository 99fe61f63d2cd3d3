/**
 * @module
 * An app in a cold isolate, on fake timers, whose connections to its stores can be broken. Requests that get through
 * reach the real Redis and Postgres, and the clock stands still until they return.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate } from "node:timers/promises";
import { Hono } from "hono";
import { inject, onTestFinished, vi } from "vitest";
import { storedValue } from "../../../../durable-objects/bloom-sstable/stored-value.ts";
import { TestStore } from "../../../../durable-objects/bloom-sstable/test/store.ts";
import type { StoreWrite } from "../../../../durable-objects/bloom-sstable/write-types.ts";
import { createNodes } from "../../../../durable-objects/distributed-lock/redis-node.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { memorySql } from "../../../../local/testing/stores/memory-sql.ts";
import { nodeSql } from "../../../../local/testing/stores/node-sql.ts";
import { createClient } from "../../../../shared/client/index.ts";
import { asRecord } from "../../../../shared/kernel/as-record.ts";
import { once } from "../../../../shared/kernel/once.ts";
import {
  type StoreTraffic,
  storeTraffic,
} from "../../../../shared/kernel/store-calls/store-traffic.ts";
import { sleep } from "../../../../shared/kernel/time.ts";
import { sqlOverHttp } from "../../../../shared/postgres/sql-over-http.ts";
import { PARTITIONS } from "../../../../shared/protocols/coordinator-ring/partition.ts";
import { ROTATION_MS } from "../../../../shared/protocols/quorum-consistency/round.ts";
import { SLOTS } from "../../../../shared/protocols/sharding-replica/shard-map.ts";
import { inOtherIsolate } from "../../../../shared/testing/other-isolate.ts";
import { createApp } from "../../../app.ts";
import { createSpace } from "../../../distributed-lock/test/redis-space.ts";
import { rateLimit } from "../../../rate-limiting/middleware.ts";
import { depsFor } from "../../../runtime/deps.ts";
import { findWaitUntil } from "../../../runtime/wait-until.ts";
import { session, signInOrThrow } from "../../../session-store/index.ts";
import { type Kv, patterns } from "../../index.ts";

export type Store =
  "redis" | "postgres" | "node" | `node-${string}` | "shard" | "replica" | "object";
export type State =
  "up" | "dead" | "hanging" | { readonly delayMs: number } | { readonly error: string };
export type Transport = "library" | "HTTP client";

export const POLICY = {
  name: "api",
  algorithm: "gcra",
  limit: 1_000,
  windowMs: 1_000,
  onError: "open",
} as const;

// Both import a module on first use, and the fake clock would race ahead in the meantime.
await findWaitUntil();
await sqlOverHttp(`${inject("workerBindings")["DATABASE_URL"]}`)(
  [{ text: "SELECT 1", parameters: [] }],
  null,
);

const realFetch = globalThis.fetch;
const service = createApp(depsFor);
const CONTEXT = { waitUntil() {}, passThroughOnException() {}, props: {} };

/** The maps that tell the isolate which databases to call. */
const RING_MAP = { texts: Array(PARTITIONS).fill("1 a a,b,c a,b,c"), down: [..."abc"] };
const SHARD_MAP = {
  epoch: 1,
  shards: [{ id: "s", incarnation: 1, primary: "shard/s/primary", replicas: [] }],
  owners: Array(SLOTS).fill(0),
  since: Array(SLOTS).fill(1),
};

export const binding = (stub: object) => ({ getByName: () => stub });

/** The six connections of the current request. Outside `inRequest`, there is no limit. */
const connections = new AsyncLocalStorage<StoreTraffic>();

const whenConnected = <Reply>(send: () => Promise<Reply>) =>
  connections.getStore()?.run("redis", send) ?? send();

export class Site {
  /** Calls to the lock's object, whatever its state. */
  lockCalls = 0;
  readonly states: Partial<Record<Store, State>> = {};
  readonly kv: Kv;
  readonly #requests = new Map<string, number>();
  readonly #inTransit = new Set<Promise<unknown>>();
  readonly #env;
  readonly #app = new Hono()
    .get("/sign-in", session({ optional: true }), async (c) => {
      await signInOrThrow(c, { userId: "ann" });
      return c.text("ok");
    })
    .get("/session", session(), (c) => c.text("ok"))
    .get(
      "/limited",
      rateLimit({ policies: [POLICY], address: (c) => c.req.header("CF-Connecting-IP") }),
      (c) => c.text("ok"),
    );
  #cookie = "";
  #dropsResponse = false;

  constructor(
    transport: Transport = "library",
    options: { deadlineMs?: number } = {},
    bindings: object = {},
  ) {
    this.#env = { ...this.#createEnv(), ...bindings };
    // Drops the timers of an earlier site in the same test.
    vi.useRealTimers();
    // Ahead of the stores' clocks, which keep running, so that no write expires on its way. The time also selects
    // the nodes that a quorum write calls first, so it always starts at the same point of that rotation.
    vi.useFakeTimers({
      now: Math.ceil((Date.now() + 30_000) / ROTATION_MS) * ROTATION_MS,
      toFake: ["Date", "performance", "setTimeout", "clearTimeout"],
    });
    // The shortest pauses make for the most requests.
    vi.spyOn(Math, "random").mockReturnValue(0);
    for (const level of ["log", "warn", "error"] as const) spyOnLog(level);
    vi.stubGlobal("fetch", (url: string, init: RequestInit) =>
      whenConnected(() => this.#fetch(new URL(url), init)),
    );
    onTestFinished(() => {
      vi.useRealTimers();
      vi.restoreAllMocks();
      vi.unstubAllGlobals();
    });
    const fetch = async (url: string, init: RequestInit) =>
      await service.request(url, init, this.#env, CONTEXT);
    const client = {
      url: `http://${this.#env.INSTANCE}.invalid`,
      key: inject("apiKey"),
      fetch,
      ...options,
    };
    this.kv = transport === "library" ? patterns(this.#env, options) : createClient(client);
  }

  /** Signs in through another isolate, so that this one stays cold. */
  async signIn(): Promise<void> {
    const response = await this.#app.request("/sign-in", {}, inOtherIsolate(this.#env), CONTEXT);
    this.#cookie = response.headers.get("Set-Cookie")?.split(";")[0] ?? "";
  }

  async visit(path: "/session" | "/limited"): Promise<void> {
    const headers = { Cookie: this.#cookie, "CF-Connecting-IP": "203.0.113.7" };
    const { ok, status } = await this.#app.request(path, { headers }, this.#env, CONTEXT);
    if (!ok) throw Object.assign(new Error("The page failed"), { code: `${status}` });
  }

  /** Drops the next connection to a Redis database, after its commands have run. */
  dropNextResponse(): void {
    this.#dropsResponse = true;
  }

  inRequest<Result>(work: () => Promise<Result>): Promise<Result> {
    return connections.run(storeTraffic(Date.now), work);
  }

  /** A request of the app's own to a slow API. */
  fetchElsewhere(ms: number): Promise<void> {
    return whenConnected(() => sleep(ms));
  }

  /** Runs the clock until the call ends. `requests` is the most that any broken database or object has received. */
  async measure(call: () => Promise<unknown>) {
    this.#requests.clear();
    const startMs = Date.now();
    let ended: { ms: number; requests: number; result: string; error: unknown } | undefined;
    const end = (result: string, error?: unknown) => {
      ended = {
        result,
        error,
        ms: Date.now() - startMs,
        requests: Math.max(0, ...this.#requests.values()),
      };
    };
    call().then(
      () => end("ok"),
      (error) => end(`${asRecord(error)["code"] ?? error}`, error),
    );
    for (;;) {
      await setImmediate();
      if (this.#inTransit.size > 0) await Promise.allSettled(this.#inTransit);
      else if (ended) return ended;
      else vi.advanceTimersToNextTimer();
    }
  }

  /** Starts the call four times a second, without waiting for it. */
  async keepCalling(call: () => Promise<unknown>, forMs: number): Promise<void> {
    for (let ms = 0; ms < forMs; ms += 250) {
      call().catch(() => {});
      await this.measure(() => sleep(250));
    }
  }

  #createEnv() {
    const { url, token } = inject("redis");
    const database = (name: string) => ({ url: `${url}/~${name}`, token });
    return {
      ...inject("workerBindings"),
      INSTANCE: `outage-${crypto.randomUUID().slice(0, 8)}`,
      UPSTASH_REDIS_REST_URL: database("redis").url,
      REDIS_NODES: JSON.stringify(
        [..."abc"].map((id) => ({ id, role: "voter", ...database(`node-${id}`) })),
      ),
      REDIS_SHARDS: JSON.stringify([
        { id: "s", primary: database("shard"), replicas: [{ id: "r", ...database("replica") }] },
      ]),
      RING_COORDINATOR: binding({ map: async () => RING_MAP, complain: async () => {} }),
      SHARD_DIRECTORY: binding({ map: async () => ({ kind: "map", map: SHARD_MAP }) }),
      LOCK_SERVER: binding(this.#createLockServer()),
      SSTABLE_STORE: binding(this.#createStore()),
    };
  }

  /** A real lock space, with its own connections to the main Redis. */
  #createLockServer(): object {
    const getStub = once((): object => {
      const env = { ...this.#env, REDIS_NODES: undefined };
      const ref = { instance: crypto.randomUUID(), tenant: "main", space: "main" };
      return createSpace(memorySql(), (object) => createNodes(env, ref, object)).stub;
    });
    const get =
      (_: object, method: string) =>
      (...given: unknown[]) =>
        whenConnected(async () => {
          this.lockCalls += 1;
          await this.#connect("object", "object");
          return await connections.exit(() => Reflect.get(getStub(), method)(...given));
        });
    return new Proxy({}, { get });
  }

  /** A real storage engine. Its object needs the Workers runtime, so only reads and writes of one key can succeed. */
  #createStore(): object {
    const getEngine = once(() => new TestStore({ sql: nodeSql() }).lsm);
    const methods = {
      write: (write: StoreWrite) => getEngine().write(write),
      async get(key: string) {
        const entry = await getEngine().get(key);
        return entry && storedValue(entry, Date.now());
      },
    };
    const get = (_: object, method: string) => (argument: unknown) =>
      whenConnected(async () => {
        await this.#connect("object", "object");
        const answer = await this.#holdClock(Reflect.get(methods, method)(argument));
        return { kind: "answered", answer };
      });
    return new Proxy({}, { get });
  }

  #holdClock<Reply>(transit: Promise<Reply>): Promise<Reply> {
    this.#inTransit.add(transit);
    return transit.finally(() => this.#inTransit.delete(transit));
  }

  async #connect(store: string, name: string, signal?: AbortSignal | null): Promise<State> {
    signal?.throwIfAborted();
    const state = this.states[name as Store] ?? this.states[store as Store] ?? "up";
    if (state !== "up") this.#requests.set(name, (this.#requests.get(name) ?? 0) + 1);
    if (state === "dead") throw new Error("Network connection lost.");
    if (state !== "hanging") return state;
    return await new Promise((_, reject) =>
      signal?.addEventListener("abort", () => reject(signal.reason)),
    );
  }

  async #fetch(url: URL, { signal, ...init }: RequestInit): Promise<Response> {
    const [, name = "postgres", store = "postgres"] = /~(([a-z]+)[-\w]*)/.exec(url.pathname) ?? [];
    const { error, delayMs } = asRecord(await this.#connect(store, name, signal));
    if (error && url.pathname.endsWith("/pipeline"))
      return Response.json(JSON.parse(`${init.body}`).map(() => ({ error })));
    if (error) return Response.json({ error, message: error, code: error }, { status: 400 });
    const isDropped = this.#dropsResponse && store !== "postgres";
    if (isDropped) this.#dropsResponse = false;
    const transit = realFetch(url, init).then(
      async (reply) => new Response(await reply.text(), reply),
    );
    const response = await this.#holdClock(transit);
    if (isDropped) throw new Error("Network connection lost.");
    if (delayMs) await sleep(Number(delayMs));
    signal?.throwIfAborted();
    return response;
  }
}
