/**
 * @module
 * An app in workerd, which is restarted on the same Durable Objects for each deploy.
 *
 * In a gradual deploy, the Worker has a separate copy of the package for each version. As on Cloudflare, a request can
 * reach either version, and each Durable Object runs one of them.
 */
import { hash } from "node:crypto";
import type { Miniflare } from "miniflare";
import { type Client, createClient } from "../../../shared/client/index.ts";
import { replaceOrThrow } from "../../../shared/testing/program-edits.ts";
import { bundleSource } from "../processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../processes/miniflare.ts";
import type { Release } from "./model.ts";

export const HOUR_MS = 3_600_000;
const KEY = "key-of-the-operator";

/** What a handler does with a message: finish it, make it a dead letter, or have it retried in an hour. */
export type Outcome = "done" | "dead" | "later";

export interface DeploymentOptions {
  readonly redis: { readonly url: string; readonly token: string };
  /** Where the Durable Objects are stored. */
  readonly folder: string;
  readonly algorithm: "gcra" | "token-bucket";
  readonly policyStore: "redis" | "durable-objects";
  readonly onMessage: (handler: string, message: number) => Outcome;
}

/** `RELEASE` and `ALGORITHM` are declared for each copy. */
const APP = `
  import { patternsOf } from "edge-kv-patterns";
  import { consumers, PermanentError, RetryAfterError } from "edge-kv-patterns/consumers";
  import { lineStreams } from "edge-kv-patterns/line-streams";
  import { rateLimiting } from "edge-kv-patterns/rate-limiting";
  import { withTooling } from "edge-kv-patterns/tooling";
  export { LimitCounter } from "edge-kv-patterns/durable-objects";

  const { numbers, handlers, maxLength } = RELEASE;
  const groups = Object.entries(handlers).map(([name, settings]) => {
    async function handle({ payload }, env) {
      const response = await env.TEST.fetch("http://test", { method: "POST", body: JSON.stringify([name, payload]) });
      const outcome = await response.text();
      if (outcome === "dead") throw new PermanentError("Invalid");
      if (outcome === "later") throw new RetryAfterError("Busy", ${HOUR_MS});
    }
    return [name, { ...settings, maxDeliveries: 100, retryMs: 1, handle }];
  });
  const orders = { retentionMs: numbers.consumedTopic * ${HOUR_MS}, maxLength, ...Object.fromEntries(groups) };
  export const StreamMonitor = consumers(groups.length > 0 ? { orders } : {});

  async function visit(env, message) {
    const kv = patternsOf(lineStreams, rateLimiting)(env, { deadlineMs: 30_000 });
    const policy = { algorithm: ALGORITHM, limit: numbers.policy, windowMs: 60_000, onError: "closed" };
    const { limit } = await kv.rateLimit("api", policy, { timeoutMs: 9_000 }).check("visitor-" + message);
    await kv.topic("audit", { retentionMs: numbers.topic * ${HOUR_MS} }).send(message);
    await kv.topic("orders").send(message, { key: "customer-" + (message % 3) });
    return { limit };
  }

  const fetch = async (request, env) =>
    Response.json(await visit(env, await request.json()).catch((error) => ({ error: error.code + ": " + error.message })));
  export default withTooling({ fetch }, { patterns: [lineStreams, rateLimiting] });`;

/** An object's ID and the binding `SPLIT` decide its version. */
const routerOf = (versions: number) => `
  import { DurableObject } from "cloudflare:workers";
  import * as first from "./0.js";
  import * as last from "./${versions - 1}.js";

  const versioned = (name) => class extends DurableObject {
    constructor(ctx, env) {
      super(ctx, env);
      const isFirst = (parseInt(ctx.id.toString().slice(0, 6), 16) >> env.SPLIT) % 2 === 0;
      return new (isFirst ? first : last)[name](ctx, env);
    }
  };
  export const StreamMonitor = versioned("StreamMonitor");
  export const LimitCounter = versioned("LimitCounter");
  export default {
    fetch: (request, ...rest) => (request.url.endsWith("/0") ? first : last).default.fetch(request, ...rest),
  };`;

let bundle: Promise<string> | undefined;

export class Deployment {
  readonly #options: DeploymentOptions;
  #worker: Miniflare | undefined;
  #url = "";

  constructor(options: DeploymentOptions) {
    this.#options = options;
  }

  /** The operator's client. */
  get kv(): Client {
    return createClient({ url: `${this.#url}/_kv`, key: KEY, deadlineMs: 30_000 });
  }

  /**
   * Replaces the running versions with one or two others.
   *
   * @param split from 0 to 23. It selects which objects run which version
   */
  async run(
    releases: readonly (Release & { readonly maxLength?: number })[],
    split = 0,
  ): Promise<void> {
    const { redis, folder, algorithm, policyStore, onMessage } = this.#options;
    bundle ??= bundleSource(APP, { dir: import.meta.dirname });
    const code = await bundle;
    const copies = releases.map((release, n) => ({
      type: "ESModule" as const,
      path: `${n}.js`,
      contents: `const RELEASE = ${JSON.stringify(release)}, ALGORITHM = "${algorithm}";
        ${replaceOrThrow(code, 'Symbol.for("edge-kv-patterns")', `Symbol.for("version ${n}")`)}`,
    }));
    const router = moduleWorker(routerOf(releases.length));
    const scopes = ["read", "write", "admin", "operator"];
    const app = {
      ...router,
      modules: [...router.modules, ...copies],
      bindings: {
        INSTANCE: "main",
        UPSTASH_REDIS_REST_URL: redis.url,
        UPSTASH_REDIS_REST_TOKEN: redis.token,
        RATE_LIMIT_STORE: policyStore,
        API_KEYS: [{ id: "ops", sha256: hash("sha256", KEY), tenant: "main", scopes }],
        SPLIT: split,
      },
      durableObjects: {
        MONITORS: { className: "StreamMonitor", useSQLite: true },
        COUNTERS: { className: "LimitCounter", useSQLite: true },
      },
      serviceBindings: {
        async TEST(request: { json(): Promise<unknown> }) {
          const [handler, message] = (await request.json()) as [string, number];
          return new Response(onMessage(handler, message));
        },
      },
    };
    await this.stop();
    this.#worker = startMiniflare([app], { ...QUIET, resourcePersistencePath: folder });
    this.#url = (await this.#worker.ready).origin;
  }

  /** Checks the rate limit and sends the message to both topics, in the version with this index. */
  async visit(message: number, version = 0): Promise<{ limit?: number; error?: string }> {
    const response = await fetch(`${this.#url}/${version}`, { method: "POST", body: `${message}` });
    return (await response.json()) as { limit?: number; error?: string };
  }

  async stop(): Promise<void> {
    await this.#worker?.dispose();
    this.#worker = undefined;
  }
}
