/**
 * @module
 * The subrequests and connections that the cache calls of one request use while their source hangs. This needs a
 * Worker of its own, because only there is each visit a separate request.
 */
import type { Miniflare } from "miniflare";
import { beforeAll, beforeEach, describe, expect, inject, it } from "vitest";
import {
  bundleSource,
  withLongFirstAttempt,
} from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, startMiniflare } from "../../../local/testing/processes/miniflare.ts";
import { replaceOrThrow } from "../../../shared/testing/program-edits.ts";

const APP = `
import { tracing } from "cloudflare:workers";
import { registerExportedClass } from "../../../durable-objects/binding-fallback.ts";
import { patternsOf } from "../../library/patterns-of.ts";
import { enableTracing } from "../../monitoring/tracing/index.ts";
import { cacheAside } from "../index.ts";

const patterns = patternsOf(cacheAside);
const state = { hangs: false, hanging: 0, sent: [] };
async function source() {
  state.hanging += 1;
  while (state.hangs) await scheduler.wait(10);
  state.hanging -= 1;
}
const send = fetch;
globalThis.fetch = async (url, init) => {
  const isOutboxRun = /delete from/i.test(init.body);
  if (!String(url).endsWith("/sql")) state.sent.push(init.body);
  else if (!isOutboxRun) await source();
  return send(url, init);
};

const CALLS = {
  cached: (kv, id) => kv.cached(id, source),
  stale: (kv, id) => kv.cached(id, source, { ttlMs: 1, staleWhileRevalidateMs: 600_000 }),
  get: (kv, id) => kv.items.get(id),
  getMany: (kv, id) => kv.items.getMany([id]),
  set: (kv, id) => kv.items.set(id, 1),
};
const ORDERS = {
  parallel: (calls) => Promise.all(calls.map((call) => call())),
  staggered: (calls) => Promise.all(calls.map((call, n) => scheduler.wait(15 * n).then(call))),
  async "a loop with other work"(calls) {
    for (const call of calls) await scheduler.wait(1).then(call);
  },
  async "a loop of spans"(calls) {
    for (const call of calls) await tracing.enterSpan("part", call);
  },
};

export default {
  async fetch(request, env) {
    if (env.IS_TRACED) {
      enableTracing();
      registerExportedClass("SstableStore");
    }
    const { method, order = "parallel", ids = [], ...changes } = await request.json();
    Object.assign(state, changes);
    await ORDERS[order](ids.map((id) => () => CALLS[method](patterns(env, { deadlineMs: 30_000 }), id)));
    return Response.json(state);
  },
};`;

interface State {
  /** Whether loaders and Postgres hang, and how many calls are waiting for them. */
  readonly hangs: boolean;
  readonly hanging: number;
  /** The bodies of the requests to Redis. */
  readonly sent: readonly string[];
}

interface Visit extends Partial<State> {
  readonly method?: string;
  readonly order?: string;
  readonly ids?: readonly string[];
}

describe.for([
  ["a plain Worker", false],
  ["a Worker with tracing and a Durable Object", true],
] as const)("in %s", ([, isTraced]) => {
  let miniflare: Miniflare;
  let ids: string[];

  async function visit(input: Visit = {}): Promise<State> {
    const body = JSON.stringify(input);
    const response = await miniflare.dispatchFetch("https://app/", { method: "POST", body });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as State;
  }
  const hanging = async () => (await visit()).hanging;
  const idsIn = (text: string) => ids.filter((id) => text.includes(id));
  const idsOfLastRequests = async (count: number) => (await visit()).sent.slice(-count).map(idsIn);
  /** Only a fill contains the line break after an entry's header. */
  const filledIds = async () =>
    idsIn(
      (await visit()).sent
        .flatMap((body) => body.split("],["))
        .filter((command) => /\d\\n/.test(command))
        .join(),
    );

  beforeAll(async () => {
    let code = withLongFirstAttempt(await bundleSource(APP, { dir: import.meta.dirname }));
    // Items go stale at once, and nobody takes over their loads.
    code = replaceOrThrow(code, /(?<=\bFRESH_MS = )\w+/, "1");
    code = replaceOrThrow(code, /(?<=\bLEASE_MS\d* = )1500/, "20000");
    const bindings = {
      INSTANCE: `limits-${crypto.randomUUID().slice(0, 8)}`,
      UPSTASH_REDIS_REST_URL: inject("redis").url,
      UPSTASH_REDIS_REST_TOKEN: inject("redis").token,
      DATABASE_URL: inject("postgres").databaseUrl,
      IS_TRACED: isTraced,
    };
    miniflare = startMiniflare([{ ...moduleWorker(code), bindings }], {
      unsafeObservability: isTraced,
    });
    return () => miniflare.dispose();
  });

  beforeEach(async () => {
    ids = Array.from({ length: 8 }, () => crypto.randomUUID());
    await visit({ method: "set", ids, hangs: false });
    await expect.poll(hanging).toBe(0);
  });

  it("a request's loads share their heartbeats", async () => {
    const loading = visit({ method: "cached", order: "staggered", ids, hangs: true });
    await expect.poll(hanging).toBe(ids.length);
    await visit({ sent: [] });
    await expect.poll(() => idsOfLastRequests(1)).toEqual([ids]);
    await visit({ hangs: false });
    await loading;
  });

  it.for(["cached", "get", "getMany"])("waiting calls of %s share their polls", async (method) => {
    const loading = visit({ method, ids, hangs: true });
    await expect.poll(hanging).toBeGreaterThan(0);
    const waiting = visit({ method, order: "staggered", ids, sent: [] });
    await expect.poll(() => idsOfLastRequests(3)).toEqual([ids, ids, ids]);
    await visit({ hangs: false });
    await Promise.all([loading, waiting]);
  });

  it.for([
    ["stale", "parallel"],
    ["stale", "a loop with other work"],
    ["stale", "a loop of spans"],
    ["get", "a loop with other work"],
    ["getMany", "a loop with other work"],
  ] as const)(
    "refreshes of %s in %s take turns, and hold up no other request",
    async ([method, order]) => {
      await visit({ method, ids, sent: [] });
      await expect.poll(filledIds).toEqual(ids);
      await visit({ method, order, ids, hangs: true, sent: [] });
      await expect.poll(hanging).toBeGreaterThanOrEqual(2);
      expect(await hanging()).toBeLessThan(6);

      for (const id of ids) await visit({ method, ids: [id] });
      await expect.poll(hanging).toBe(ids.length);
    },
  );

  it.for(["stale", "get"])("all waiting refreshes of %s run after the response", async (method) => {
    ids = ids.slice(0, 4);
    await visit({ method, ids, sent: [] });
    await expect.poll(filledIds).toEqual(ids);
    await visit({ method, order: "a loop with other work", ids, hangs: true });
    await visit({ hangs: false, sent: [] });
    await expect.poll(filledIds).toEqual(ids);
  });
});
