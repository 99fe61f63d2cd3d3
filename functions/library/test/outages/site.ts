/**
 * @module
 * An app in a cold isolate, on fake timers, whose connections to its stores can be broken. Requests that get through
 * reach the real Redis and Postgres, and the clock stands still until they return.
 */
import { setImmediate } from "node:timers/promises";
import { Hono } from "hono";
import { inject, onTestFinished, vi } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { asRecord } from "../../../../shared/kernel/as-record.ts";
import { sleep } from "../../../../shared/kernel/time.ts";
import { PARTITIONS } from "../../../../shared/protocols/coordinator-ring/partition.ts";
import { SLOTS } from "../../../../shared/protocols/sharding-replica/shard-map.ts";
import { createApp } from "../../../app.ts";
import { rateLimit } from "../../../rate-limiting/middleware.ts";
import { depsFor } from "../../../runtime/deps.ts";
import { session, signInOrThrow } from "../../../session-store/index.ts";
import { type Kv, patterns } from "../../index.ts";

export type Store = "redis" | "postgres" | "node" | "shard" | "object";
export type State =
  | "up"
  | "dead"
  | "hanging"
  | { readonly delayMs: number }
  | { readonly error: string };
export type Transport = "library" | "HTTP client";

export const POLICY = {
  name: "api",
  algorithm: "gcra",
  limit: 1_000,
  windowMs: 1_000,
  onError: "open",
} as const;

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

export class Site {
  readonly states: Partial<Record<Store, State>> = {};
  readonly kv: Kv;
  readonly #requests = new Map<string, number>();
  readonly #inTransit = new Set<Promise<unknown>>();
  readonly #env = this.#createEnv();
  readonly #app = new Hono()
    .get("/sign-in", session({ optional: true }), async (c) => {
      await signInOrThrow(c, { userId: "ann" });
      return c.text("ok");
    })
    .get("/session", session(), (c) => c.text("ok"))
    .get("/limited", rateLimit({ policies: [POLICY] }), (c) => c.text("ok"));
  #cookie = "";

  constructor(transport: Transport = "library", options: { deadlineMs?: number } = {}) {
    // Drops the timers of an earlier site in the same test.
    vi.useRealTimers();
    vi.useFakeTimers({ toFake: ["Date", "performance", "setTimeout", "clearTimeout"] });
    // The shortest pauses make for the most requests.
    vi.spyOn(Math, "random").mockReturnValue(0);
    for (const level of ["log", "warn", "error"] as const)
      vi.spyOn(console, level).mockReturnValue();
    vi.stubGlobal("fetch", (url: string, init: RequestInit) => this.#fetch(new URL(url), init));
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
    const response = await this.#app.request("/sign-in", {}, { ...this.#env }, CONTEXT);
    this.#cookie = response.headers.get("Set-Cookie")?.split(";")[0] ?? "";
  }

  async visit(path: "/session" | "/limited"): Promise<void> {
    const headers = { Cookie: this.#cookie, "CF-Connecting-IP": "203.0.113.7" };
    const { ok, status } = await this.#app.request(path, { headers }, this.#env, CONTEXT);
    if (!ok) throw Object.assign(new Error("The page failed"), { code: `${status}` });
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
      await vi.dynamicImportSettled();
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
    const binding = (stub: object) => ({ getByName: () => stub });
    const unreachable = () => this.#connect("object", "object");
    return {
      ...inject("workerBindings"),
      INSTANCE: `outage-${crypto.randomUUID().slice(0, 8)}`,
      UPSTASH_REDIS_REST_URL: database("redis").url,
      REDIS_NODES: JSON.stringify(
        [..."abc"].map((id) => ({ id, role: "voter", ...database(`node-${id}`) })),
      ),
      REDIS_SHARDS: JSON.stringify([{ id: "s", primary: database("shard"), replicas: [] }]),
      RING_COORDINATOR: binding({ map: async () => RING_MAP, complain: async () => {} }),
      SHARD_DIRECTORY: binding({ map: async () => ({ kind: "map", map: SHARD_MAP }) }),
      LOCK_SERVER: binding(new Proxy({}, { get: () => unreachable })),
      SSTABLE_STORE: binding(new Proxy({}, { get: () => unreachable })),
    };
  }

  async #connect(store: Store, name: string): Promise<State> {
    const state = this.states[store] ?? "up";
    if (state !== "up") this.#requests.set(name, (this.#requests.get(name) ?? 0) + 1);
    if (state === "dead") throw new Error("Network connection lost.");
    return state === "hanging" ? await new Promise(() => {}) : state;
  }

  async #fetch(url: URL, { signal, ...init }: RequestInit): Promise<Response> {
    const [name = "postgres", store = "postgres"] = /~([a-z]+)[-\w]*/.exec(url.pathname) ?? [];
    const { error, delayMs } = asRecord(await this.#connect(store as Store, name));
    if (error && url.pathname.endsWith("/pipeline"))
      return Response.json(JSON.parse(`${init.body}`).map(() => ({ error })));
    if (error) return Response.json({ error, message: error, code: error }, { status: 400 });
    const transit = realFetch(url, init).then(
      async (reply) => new Response(await reply.text(), reply),
    );
    this.#inTransit.add(transit);
    const response = await transit.finally(() => this.#inTransit.delete(transit));
    if (delayMs) await sleep(Number(delayMs));
    signal?.throwIfAborted();
    return response;
  }
}
