/** The spans of a Worker in workerd, read back from the trace collector that `wrangler dev` uses. */
import type { Miniflare } from "miniflare";
import { afterAll, afterEach, beforeAll, describe, expect, inject, it, vi } from "vitest";
import { bundleSource } from "../../../../local/testing/processes/bundle-source.ts";
import {
  moduleWorker,
  QUIET,
  startMiniflare,
} from "../../../../local/testing/processes/miniflare.ts";
import { countRoundTrips } from "../../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { toClassName } from "../../../../shared/config/exported-objects.ts";
import { tracer } from "../../../../shared/kernel/trace-hook.ts";
import { PATTERNS } from "../../../../shared/patterns.ts";
import { enableTracing } from "../index.ts";

const { redis } = useTestStores("redis");
const QUERY_PATH = "/cdn-cgi/local/explorer/api/local/observability/query";
const PATIENT = { timeout: 20_000, interval: 50 };
const OBJECTS = ["LOCK_SERVER", "SSTABLE_STORE", "STREAM_MONITOR"];
const OK = { result: "ok" };

let worker: Miniflare;

beforeAll(async () => {
  const contents = await bundleSource(
    `export { app as default, StreamMonitor } from "./app.ts";
    export { LockServer, SstableStore } from "../../../../durable-objects/index.ts";`,
    { dir: import.meta.dirname },
  );
  const app = {
    ...moduleWorker(contents),
    // The oldest compatibility date that the library supports. It has no `process`, so the tracing API has to be
    // imported.
    compatibilityDate: "2024-04-03",
    bindings: {
      SESSION_SECRETS: inject("workerBindings")["SESSION_SECRETS"] ?? "",
      UPSTASH_REDIS_REST_URL: redis.url,
      UPSTASH_REDIS_REST_TOKEN: redis.token,
    },
    durableObjects: Object.fromEntries(
      OBJECTS.map((name) => [name, { className: toClassName(name), useSQLite: true }]),
    ),
  };
  const traces = { unsafeObservability: true, unsafeLocalExplorer: true };
  worker = startMiniflare([app], { ...QUIET, ...traces });
  await worker.ready;
});

afterAll(() => worker?.dispose());

afterEach(async () => {
  redis.faults.clear();
  const everything = "json_array(name, error, json(attributes))";
  expect(await select(`${everything} FROM spans WHERE ${OURS}`)).not.toContainEqual([
    expect.stringContaining("private"),
  ]);
});

const OURS = `(${PATTERNS.map(({ id }) => `name LIKE '${id}.%'`).join(" OR ")} OR name = 'unmatched')`;

async function select(sql: string): Promise<string[][]> {
  const response = await fetch(new URL(QUERY_PATH, await worker.ready), {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ sql: `SELECT ${sql}` }),
  });
  return Object(await response.json()).result.rows;
}

/** The library's finished spans, each with its name and its unprefixed attributes, except those that the runtime adds. */
async function spansWhere(condition: string): Promise<Record<string, unknown>[]> {
  const rows = await select(
    `name, json(attributes) FROM spans WHERE ${OURS} AND duration_ms IS NOT NULL AND ${condition} ORDER BY rowid`,
  );
  return rows.map(([name, attributes]) => {
    const all = Object.entries(JSON.parse(attributes?.replaceAll('"kv.', '"') ?? "{}"));
    return { name, ...Object.fromEntries(all.filter(([key]) => !key.startsWith("cloudflare."))) };
  });
}

/** Sends a request, and returns the spans of its trace. */
async function visit(path: string, cookie = "") {
  const url = new URL(path, "https://app");
  const id = crypto.randomUUID();
  url.searchParams.set("id", id);
  const headers = { Cookie: cookie, "Sec-Fetch-Site": "same-origin" };
  const response = await worker.dispatchFetch(url, { method: "POST", headers });
  const text = await response.text();
  const finished = `trace_id FROM spans WHERE instr(json(attributes), '${id}') AND duration_ms IS NOT NULL`;
  const [trace] = await vi.waitUntil(async () => (await select(finished))[0], PATIENT);
  return { response, text, spans: await spansWhere(`trace_id = '${trace}'`) };
}

const spansOf = async (path: string, cookie?: string) => (await visit(path, cookie)).spans;

describe("a library call", () => {
  it("has a span from the first request on, with its actual round trips", async () => {
    let spans: unknown;
    const requests = await countRoundTrips(redis, async () => {
      spans = await spansOf("/submit");
    });
    // The board does not exist, and Redis has not cached either script yet.
    expect(requests).toBe(5);
    expect(spans).toMatchObject([
      { name: "leaderboard.submit", trips: 2, error_code: "no_such_board" },
      { name: "leaderboard.put-board", trips: 2 },
      { name: "leaderboard.submit", trips: 1 },
    ]);
    expect(await spansOf("/submit")).toEqual([
      { name: "leaderboard.submit", ...OK, trips: 1, object_trips: 0 },
    ]);
  });

  it("records the error code of a rejection", async () => {
    expect(await spansOf("/missing")).toMatchObject([
      { name: "leaderboard.rank", result: "rejected", error_code: "no_such_member" },
    ]);
  });

  it("is still batched with concurrent calls", async () => {
    await visit("/together");
    let spans: unknown;
    const requests = await countRoundTrips(redis, async () => {
      spans = await spansOf("/together");
    });
    expect(requests).toBe(2);
    expect(spans).toMatchObject(
      ["submit", "submit", "submit", "rank", "rank", "rank"].map((operation) => ({
        name: `leaderboard.${operation}`,
        trips: 1,
      })),
    );
  });

  it("counts calls to Durable Objects separately", async () => {
    expect(await spansOf("/store")).toEqual([
      { name: "bloom-sstable.put", ...OK, trips: 0, object_trips: 1 },
    ]);
  });

  it("has a span for each step of a lock or a cached load", async () => {
    const locked = await visit("/lock");
    expect(locked.text).toBe("private reason");
    expect(locked.spans).toMatchObject([
      { name: "distributed-lock.acquire-all", ...OK, object_trips: 1 },
      { name: "distributed-lock.release", ...OK, object_trips: 1 },
    ]);
    expect(await spansOf("/cached")).toMatchObject([
      { name: "cache-aside.get-loaded" },
      { name: "cache-aside.put-loaded", ...OK },
    ]);
  });

  it("distinguishes a rate-limited check from an allowed one", async () => {
    expect((await spansOf("/limiter")).at(-1)).toMatchObject(OK);
    expect(await spansOf("/limiter")).toMatchObject([
      { result: "rejected", error_code: "rate_limited" },
    ]);
  });

  it("is named after its operation when made with kv.request, never after the concrete path", async () => {
    await visit("/request");
    expect(await spansOf("/request")).toMatchObject([{ name: "leaderboard.top", trips: 1 }]);
    expect(await spansOf("/filled")).toMatchObject([{ name: "unmatched" }]);
  });

  it("throws the same error as without tracing", async () => {
    expect(await visit("/aborted")).toMatchObject({
      text: "private reason",
      spans: [{ name: "leaderboard.top", result: "failed", error_code: "exception" }],
    });
  });
});

describe("middleware", () => {
  const CHECK = { name: "rate-limiting.middleware" };
  const LIMITED = { ...CHECK, result: "rejected", error_code: "rate_limited" };

  it("has a span for a rate-limit check, and for its correction", async () => {
    await visit("/refunded?user=ann");
    expect(await spansOf("/refunded?user=bob")).toMatchObject([
      { ...CHECK, ...OK, trips: 1 },
      { name: "rate-limiting.middleware-settle", ...OK, trips: 1 },
    ]);
    await visit("/limited?user=bob");
    expect(await spansOf("/limited?user=bob")).toMatchObject([LIMITED]);
  });

  it("reports no round trips for Upstash's SDK", async () => {
    expect(await spansOf("/upstash")).toEqual([{ ...CHECK, ...OK }]);
    expect(await spansOf("/upstash")).toEqual([LIMITED]);
  });

  it("has a span for each read and write of a session", async () => {
    const signIn = async () => {
      const { response, spans } = await visit("/sign-in");
      return { spans, cookie: response.headers.get("Set-Cookie")?.split(";")[0] };
    };
    const step = (name: string) => ({ name: `session-store.middleware-${name}`, ...OK, trips: 1 });
    // The first call of a script sends its source.
    const first = await signIn();
    for (const path of ["/edit", "/sign-out"]) await visit(path, first.cookie);
    const { spans, cookie } = await signIn();
    expect(spans).toMatchObject([step("sign-in")]);
    expect(await spansOf("/read", cookie)).toMatchObject([step("read")]);
    expect(await spansOf("/edit", cookie)).toMatchObject(["read", "save"].map(step));
    expect(await spansOf("/sign-out", cookie)).toMatchObject(["read", "rotate", "end"].map(step));
    expect(await spansOf("/read", cookie)).toMatchObject([
      { ...step("read"), result: "rejected", error_code: "no_session" },
    ]);
  });
});

describe("a delivery to consumers()", () => {
  const DELIVERY = { name: "line-streams.deliver" };
  const named = (name: string, count: number) =>
    vi.waitFor(async () => {
      const spans = await spansWhere(`name = 'line-streams.${name}'`);
      expect(spans.length).toBeGreaterThanOrEqual(count);
      return spans;
    }, PATIENT);

  it("contains its handler's calls, and counts overlapping calls once", async () => {
    for (const path of ["/together", "/request", "/send"]) await visit(path);
    expect(await named("deliver", 1)).toEqual([{ ...DELIVERY, ...OK, trips: 2, object_trips: 0 }]);
    const inside = `parent_id IN (SELECT span_id FROM spans WHERE name = '${DELIVERY.name}')`;
    expect(await spansWhere(inside)).toHaveLength(4);
    expect((await named("poll", 1))[0]).toMatchObject(OK);
    expect(await named("ack", 1)).toMatchObject([OK]);
  });

  it("records that its handler failed, but not why", async () => {
    await visit("/poison");
    await named("nack", 1);
    expect(await named("deliver", 1)).toContainEqual({
      ...DELIVERY,
      result: "failed",
      error_code: "permanent_error",
      trips: 0,
      object_trips: 0,
    });
  });

  it("is recorded after a later message has ended the trace of its run", async () => {
    await visit("/overlap");
    await vi.waitUntil(async () => (await visit("/started")).text === "1", PATIENT);
    await visit("/overlap");
    const finished = () =>
      spansWhere(`json(attributes) LIKE '%"kv.object_trips":1%' AND name = '${DELIVERY.name}'`);
    await vi.waitUntil(async () => (await finished()).length === 2, PATIENT);
    expect(await finished()).toContainEqual({
      ...DELIVERY,
      ...OK,
      trips: 0,
      object_trips: 1,
      duration_ms: expect.any(Number),
    });
    expect(await spansWhere("name = 'bloom-sstable.delete'")).toHaveLength(2);
  });
});

// Last, because the isolate remembers the outage.
describe("while Redis does not respond", () => {
  it("a write has one span for all its attempts, with their combined outcome", async () => {
    await visit("/submit");
    redis.faults.add({ target: "main", kind: "drop-response" });
    const { text, spans } = await visit("/submit?deadlineMs=3000");
    expect(spans).toMatchObject([
      { result: "failed", error_code: text.split(":")[0], outcome: "unknown" },
    ]);
  });

  it("a check that fails open records that it did", async () => {
    redis.faults.add({ target: "main", kind: "refuse" });
    expect(await visit("/limited?user=cy")).toMatchObject({
      text: "ok",
      spans: [{ result: "fail_open", error_code: "limiter_unavailable" }],
    });
  });

  it("a sign-in records which store is unavailable", async () => {
    redis.faults.add({ target: "main", kind: "refuse" });
    expect(await spansOf("/sign-in")).toMatchObject([
      { result: "failed", error_code: "redis_unavailable", outcome: expect.any(String) },
    ]);
  });
});

describe("a runtime without the tracing API", () => {
  it.for([
    ["Node.js", undefined],
    ["an old workerd", {}],
    ["a workerd with only enterSpan", { tracing: { enterSpan() {} } }],
  ] as const)("gets no tracer: %s", async ([, workers], { onTestFinished }) => {
    const lookup = vi.spyOn(process, "getBuiltinModule").mockReturnValue(workers);
    onTestFinished(() => lookup.mockRestore());
    enableTracing();
    await vi.dynamicImportSettled();
    expect(lookup).toHaveBeenCalledWith("cloudflare:workers");
    expect(tracer).toEqual({});
  });
});
