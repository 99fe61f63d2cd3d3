/** Tests Durable Objects at their storage limit in a real workerd, whose experimental API can lower the 1 GB limit. */
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, it } from "vitest";
import { bundleSource } from "../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../local/testing/processes/miniflare.ts";
import { hash32 } from "../shared/kernel/encoding/hash32.ts";

const POLL_OPTIONS = { timeout: 30_000, interval: 50 };

/** Calls one method of a store or a limiter, and returns its result or its error. */
const APP = `
  import { patterns } from "../functions/library/index.ts";
  import * as objects from "./index.ts";

  const limited = (Base, pages) => class extends Base {
    constructor(ctx, env) {
      ctx.storage.sql.setMaxPageCountForTest(pages);
      super(ctx, env);
    }
    fillEveryPage() {
      const { sql } = this.ctx.storage;
      try {
        for (;;) sql.exec("INSERT INTO ops (until_ms, known) SELECT 0, zeroblob(3000)");
      } catch ({ message }) {
        return message;
      }
    }
  };
  export const SstableStore = limited(objects.SstableStore, 3_000);
  export const LimitCounter = limited(objects.LimitCounter, 6);

  const warnings = [];
  console.warn = (message) => warnings.push(message);
  const inspect = (env, store) => ({
    warnings: () => warnings.filter((message) => message.includes(store)),
    stats: async () => (await patterns(env).request("GET /bloom-sstable/stores/{store}/stats", { path: { store } })).data,
    fillEveryPage: () => env.SSTABLE_STORE.getByName("full/main/" + store).fillEveryPage(),
  });

  export default {
    async fetch(request, env) {
      const [part, name, method, ...args] = await request.json();
      try {
        const target = part === "inspect" ? inspect(env, name) : patterns(env)[part](name);
        return Response.json({ result: await target[method](...args) });
      } catch ({ code, outcome, message }) {
        return Response.json({ code, outcome, message });
      }
    },
  };
`;

interface CallResult {
  readonly result?: unknown;
  readonly code?: string;
  readonly outcome?: string;
  readonly message?: string;
}

let worker: Miniflare;

async function call(...steps: readonly unknown[]): Promise<CallResult> {
  const body = JSON.stringify(steps);
  return (await (
    await worker.dispatchFetch("http://app", { method: "POST", body })
  ).json()) as CallResult;
}

beforeAll(async () => {
  const contents = await bundleSource(APP, { dir: import.meta.dirname });
  const app = {
    ...moduleWorker(contents),
    bindings: { INSTANCE: "full" },
    compatibilityFlags: ["experimental"],
    durableObjects: {
      SSTABLE_STORE: { className: "SstableStore", useSQLite: true },
      LIMIT_COUNTER: { className: "LimitCounter", useSQLite: true },
    },
  };
  worker = startMiniflare([app], QUIET);
  await worker.ready;
});

afterAll(() => worker?.dispose());

describe("a Durable Object at its storage limit", () => {
  it.for(["delete", "clear"])(
    "makes a store throw store_full, and accepts writes again after %s",
    async (freeing, { expect }) => {
      const value = "x".repeat(200_000);
      const options = { deadlineMs: 20_000 };
      const store = (method: string, key: string, ...args: unknown[]) =>
        call("store", freeing, method, key, ...args, options);
      const keys: string[] = [];
      let reply: CallResult = {};
      while (reply.code === undefined || reply.code === "stalled") {
        const key = `${keys.length < 10 ? "old:" : ""}${crypto.randomUUID()}`;
        reply = await store("set", key, value);
        if (reply.code === undefined) keys.push(key);
      }
      expect(reply).toMatchObject({ code: "store_full", outcome: "not_applied" });
      expect(reply.message).toContain("Delete keys and write again");
      expect(keys.length).toBeGreaterThan(20);

      const old = keys.splice(0, 10);
      if (freeing === "clear") {
        const { result } = await call("store", freeing, "clear", { prefix: "old:", ...options });
        expect(result).toEqual({ deleted: 10, cursor: null });
      } else for (const key of old) expect((await store("delete", key)).code).toBeUndefined();
      await expect
        .poll(async () => (await store("set", "new", value)).code, POLL_OPTIONS)
        .toBeUndefined();
      for (const key of keys) expect((await store("get", key)).result).toBe(value);
    },
  );

  it("makes a store report that limit, and can be destroyed without a free page", async ({
    expect,
  }) => {
    const store = (...args: unknown[]) =>
      call("store", "customer", ...args, { deadlineMs: 20_000 });
    const inspect = async (method: string) => (await call("inspect", "customer", method)).result;
    expect(await inspect("stats")).toMatchObject({ sizeBytes: 0, limitBytes: 1e9 });
    let reply: CallResult = {};
    for (let at = 0; reply.code === undefined; at += 1)
      reply = await store("set", `key-${at}`, "x".repeat(200_000));
    expect(await inspect("warnings")).toContainEqual(
      expect.stringContaining("of its limit of 6 MB"),
    );

    expect(await inspect("fillEveryPage")).toContain("database or disk is full");
    expect(await store("destroy")).toEqual({});
    expect(await store("get", "key-0")).toEqual({ result: null });
    expect((await store("set", "key-0", 1)).code).toBe("store_destroyed");
  });

  it("makes a limiter report the limit, and recovers when its counters expire", async ({
    expect,
  }) => {
    const policy = { name: "brief", algorithm: "gcra", limit: 1, windowMs: 50 };
    const check = (key: string) => call("limiter", policy, "check", key, { deadlineMs: 20_000 });
    let key = "";
    let reply: CallResult = {};
    while (reply.code === undefined) {
      key = crypto.randomUUID().repeat(7);
      // Keys are spread over 32 objects. Filling one of them is enough.
      if (hash32(`user:${key}`) % 32 === 0) reply = await check(key);
    }
    expect(reply.message).toContain("has reached its storage limit");
    await expect.poll(async () => (await check(key)).code, POLL_OPTIONS).toBeUndefined();
  });
});
