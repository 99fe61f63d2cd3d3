/**
 * @module
 * The library over both transports, on the same data.
 */
import { env, waitUntil } from "cloudflare:workers";
import { inject } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import type { Fetch } from "../../../shared/client/platform/abortable.ts";
import { inOtherIsolate } from "../../../shared/testing/other-isolate.ts";
import service from "../../index.ts";
import { type Kv, patterns } from "../index.ts";

const CONTEXT = { waitUntil, passThroughOnException() {}, props: {} } as ExecutionContext;

/** Long enough for a busy machine. Tests of deadlines pass their own. */
const DEADLINE_MS = 30_000;

export const TRANSPORTS = {
  "in a Worker": (own: object = env): Kv =>
    patterns(own, { tenant: "test", deadlineMs: DEADLINE_MS }),
  "over HTTP": (own: object = env): Kv => clientOf(own),
};

export function clientOf(own: object = env, link = (deliver: Fetch) => deliver) {
  const deliver = async (url: string, init: RequestInit) =>
    await service.fetch(new Request(url, init) as never, own as never, CONTEXT);
  return createClient({
    url: "http://x",
    key: inject("apiKey"),
    fetch: link(deliver),
    deadlineMs: DEADLINE_MS,
  });
}

/** An `env` whose requests to Redis name this client. It has its own outage record. */
export function envOf(client: string): object {
  const { UPSTASH_REDIS_REST_URL: url } = inject("workerBindings");
  return inOtherIsolate({ ...env, UPSTASH_REDIS_REST_URL: `${url}/~${client}` });
}

/** An `env` whose calls to a store pass through `intercept`. */
export function intercepted(
  intercept: (method: string, send: (method: string) => unknown) => unknown,
) {
  const getByName = (name: string) =>
    new Proxy(
      {},
      {
        get: (_, method: string) => (write: unknown) =>
          intercept(method, (sent) => Reflect.get(env.SSTABLE_STORE.getByName(name), sent)(write)),
      },
    );
  return { ...env, SSTABLE_STORE: { getByName } };
}

export const newName = () => `o-${crypto.randomUUID()}`;

export const BOARD = { order: "desc", mode: "increment", tie: "earliest" } as const;
export const POLICY = {
  algorithm: "gcra",
  limit: 3,
  windowMs: 86_400_000,
  burst: 3,
  onError: "closed",
} as const;
export const GROUP = { from: "earliest", visibilityMs: 30_000, maxDeliveries: 1 } as const;

export async function all<Entry>(entries: AsyncIterable<Entry>): Promise<Entry[]> {
  const found: Entry[] = [];
  for await (const entry of entries) found.push(entry);
  return found;
}
