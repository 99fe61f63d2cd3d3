/** @module Workers whose handlers get a new `env` object with every request. */
import { env } from "cloudflare:workers";
import { Ratelimit } from "@upstash/ratelimit";
import { Hono } from "hono";
import { describe, it } from "vitest";
import { inOtherIsolate } from "../../../shared/testing/other-isolate.ts";
import { createDirectService } from "../../http/direct/direct-service.ts";
import { getLimiter } from "../../rate-limiting/limiter.ts";
import { upstashRateLimit } from "../../rate-limiting/upstash/middleware.ts";
import { depsFor } from "../../runtime/deps.ts";
import { appRedis } from "../../runtime/main-redis.ts";
import { envOrigins } from "../../session-store/middleware/env-context.ts";
import { patterns } from "../index.ts";
import { newName } from "./transports.ts";

type Namespace = Pick<DurableObjectNamespace, "getByName">;

/** Returns a proxy of `own` that wraps a namespace again on every read. */
function rewrapping(own: object, wrap: (namespace: Namespace) => Namespace): object {
  return new Proxy(own, {
    get(_, name) {
      const value = Reflect.get(own, name);
      return name === "SSTABLE_STORE" || name === "METRICS_HUB" ? wrap(value) : value;
    },
  });
}

/** Wraps a namespace as OpenTelemetry does. */
const bound = (namespace: Namespace): Namespace =>
  new Proxy(namespace, { get: (_, name) => Reflect.get(namespace, name)?.bind(namespace) });

const prefixed =
  (prefix: string) =>
  (namespace: Namespace): Namespace => ({
    getByName: (name) => namespace.getByName(prefix + name),
  });

const isolateOf = (own: object) => depsFor(own, { deadlineMs: 1, waitUntil() {} }).isolate;

describe.for<[string, (own: object) => object]>([
  ["a proxy", (own) => new Proxy(own, {})],
  ["a copy with another binding", (own) => ({ ...own, OAUTH_KV: {} })],
  ["OpenTelemetry's proxy", (own) => rewrapping(own, bound)],
  ["a copy of OpenTelemetry's proxy", (own) => ({ ...rewrapping(own, bound) })],
])("with %s in each request", ([, wrap]) => {
  it("the routes, the library and the middleware keep their state", ({ expect }) => {
    const own = inOtherIsolate(env);
    const updateQueueKey = (given: object) => createDirectService([])(given, {}).env;
    const states = { isolateOf, appRedis, getLimiter, envOrigins, updateQueueKey };
    const lost = Object.entries(states).filter(([, stateOf]) => {
      const first = stateOf(wrap(own));
      return stateOf(wrap(own)) !== first;
    });
    expect(lost.map(([name]) => name)).toEqual([]);
  });

  it("`upstashRateLimit` keeps its instance, but gives the app's function its own env", async ({
    expect,
  }) => {
    const seen: unknown[] = [];
    const caches = new Set<unknown>();
    const allowed = { success: true, limit: 1, remaining: 1, reset: 0, pending: Promise.resolve() };
    const limiter: ReturnType<typeof Ratelimit.fixedWindow> = () => ({
      ...Ratelimit.fixedWindow(1, "1 m")(),
      async limit({ cache }) {
        caches.add(cache);
        return allowed;
      },
    });
    const ratelimit = (given: unknown) => {
      seen.push(given);
      return { limit: async () => allowed };
    };
    const user = () => "ann";
    const app = new Hono()
      .use(upstashRateLimit({ limiter, user, prefix: newName() }))
      .use(upstashRateLimit({ ratelimit, user }));
    const envs = [wrap(env), wrap(env)];
    for (const own of envs) await app.request("/", {}, own);
    expect(caches.size).toBe(1);
    expect(envs.map((own) => seen.indexOf(own))).toEqual([0, 1]);
  });
});

it("keeps the data of different instances and namespaces apart", async ({ expect }) => {
  const name = newName();
  const stores = [
    rewrapping(env, bound),
    rewrapping({ ...env, INSTANCE: "other" }, bound),
    rewrapping(env, prefixed("x")),
    rewrapping(env, prefixed("y")),
  ].map((own) => patterns(own, { deadlineMs: 50_000 }).store(name));
  for (const [index, store] of stores.entries()) await store.set("owner", index);
  expect(await Promise.all(stores.map((store) => store.get("owner")))).toEqual([0, 1, 2, 3]);
});

it("does not reuse the wrapper that the app's proxy created for another request", ({ expect }) => {
  const [first, second] = [1, 2].map(() => isolateOf(rewrapping(env, prefixed(""))));
  expect(first === second).toBe(false);
});

it("does not replace a namespace that the app has wrapped for one request", ({ expect }) => {
  const [first, second] = [1, 2].map(() => {
    const getByName = (name: string) => env.SSTABLE_STORE.getByName(name);
    return isolateOf({ ...env, SSTABLE_STORE: { getByName } });
  });
  expect(first === second).toBe(false);
});
