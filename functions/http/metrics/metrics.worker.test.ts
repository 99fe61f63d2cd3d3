import { evictDurableObject, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import {
  COUNTERS_MAX,
  OVERFLOW_LABEL,
  SUBJECTS_MAX,
  type Totals,
} from "../../../shared/protocols/metrics/totals.ts";
import { patientRedis } from "../../../shared/testing/patient-redis.ts";
import { endpoint } from "../endpoint.ts";
import { json } from "../reply.ts";
import { createTestService } from "../test/app-fixture.ts";

const spec = { summary: "", scope: null, mutates: false, replies: {} } as const;

/** An app whose operations are named after the test, because all tests in this file share a hub. */
function shellFor(pattern: string) {
  const routes = [
    endpoint("GET /ok", { ...spec, operation: `${pattern}.ok` }, async (call) => {
      await patientRedis(call.deps.redis).command(["PING"]);
      return json({}, 200);
    }),
    endpoint("GET /bug", { ...spec, operation: `${pattern}.bug` }, () => {
      throw new Error("bug");
    }),
    endpoint("GET /secret", { ...spec, operation: `${pattern}.secret`, scope: "read" }, () =>
      json({}, 200),
    ),
    endpoint("GET /later", { ...spec, operation: `${pattern}.later` }, (call) => {
      const { deps } = call;
      deps.countEvent(pattern, "seen", 2);
      deps.afterReply(async ({ redis }) => patientRedis(redis).command(["PING"]));
      return json({}, 200);
    }),
  ];
  return createTestService({ env, key: inject("apiKey"), routes });
}

async function metricsOf(pattern: string, call: ReturnType<typeof shellFor>["call"]) {
  const answer = await call("/metrics");
  if (answer.status !== 200) throw new Error(answer.text);
  const samples = answer.text
    .split("\n")
    .filter((line) => line.includes(`pattern="${pattern}"`) && !line.includes("duration"));
  return { samples, answer };
}

const hub = () => env.METRICS_HUB.getByName("metrics");

const batchOf = (source: string, sequence: number, delta: Totals) => ({ source, sequence, delta });

describe("/metrics", () => {
  it("includes all requests that the isolate has served, even failed ones", async ({ expect }) => {
    spyOnLog("error");
    const { call } = shellFor("counted");
    for (let i = 0; i < 3; i += 1) await call("/t/ok");
    await call("/t/ok?x=1");
    await call("/t/bug");
    await call("/t/secret", { headers: { Authorization: "" } });
    const { samples, answer } = await metricsOf("counted", call);
    expect(answer.headers.get("Content-Type")).toBe("text/plain; version=0.0.4; charset=utf-8");
    const of = (operation: string) => `pattern="counted",operation="${operation}"`;
    expect(samples).toEqual([
      'edge_kv_alarm{cause="internal",pattern="counted"} 1',
      `edge_kv_requests_total{${of("bug")},status="500"} 1`,
      `edge_kv_requests_total{${of("ok")},status="200"} 3`,
      `edge_kv_requests_total{${of("ok")},status="400"} 1`,
      `edge_kv_requests_total{${of("secret")},status="401"} 1`,
      `edge_kv_errors_total{${of("bug")},code="internal"} 1`,
      `edge_kv_errors_total{${of("ok")},code="bad_query"} 1`,
      `edge_kv_errors_total{${of("secret")},code="unauthorized"} 1`,
      `edge_kv_store_round_trips_total{${of("bug")}} 0`,
      `edge_kv_store_round_trips_total{${of("ok")}} 3`,
      `edge_kv_store_round_trips_total{${of("secret")}} 0`,
      `edge_kv_store_requests_total{${of("bug")}} 0`,
      `edge_kv_store_requests_total{${of("ok")}} 3`,
      `edge_kv_store_requests_total{${of("secret")}} 0`,
    ]);
    const count = answer.text.match(/duration_seconds_count\{pattern="counted",operation="ok"\} 4/);
    expect(count).not.toBeNull();
  });

  it("counts requests to unknown paths in one series", async ({ expect }) => {
    const { call } = shellFor("paths");
    const countOf = (text: string, status: string) =>
      Number(
        new RegExp(`requests_total\\{pattern="unmatched",status="${status}"\\} (\\d+)`).exec(
          text,
        )?.[1] ?? 0,
      );
    const before = (await call("/metrics")).text;
    for (let i = 0; i < 20; i += 1) await call(`/nowhere/${i}`);
    await call("/t/ok", { method: "DELETE" });
    const after = (await call("/metrics")).text;
    expect(countOf(after, "404") - countOf(before, "404")).toBe(20);
    expect(countOf(after, "405") - countOf(before, "405")).toBe(1);
    expect(after).not.toContain("nowhere");
  });

  it("adds up the counts of all isolates", async ({ expect }) => {
    const isolates = [shellFor("summed"), shellFor("summed"), shellFor("summed")];
    for (const { call, works } of isolates) {
      await call("/t/ok");
      await Promise.all(works);
    }
    const { samples } = await metricsOf("summed", shellFor("other").call);
    expect(samples[0]).toMatch(/requests_total\{.*\} 3$/);
  });

  it("shows the last counts some time after the traffic has stopped", async ({ expect }) => {
    const { call, works } = shellFor("stopped");
    await call("/t/ok");
    await Promise.all(works);
    expect(await hub().read()).toMatchObject({ "stopped.ok": { "status:200": 1 } });
  });

  it("counts events and background work", async ({ expect }) => {
    const { call, works } = shellFor("later");
    await call("/t/later");
    await works[0];
    const { samples } = await metricsOf("later", call);
    expect(samples).toEqual(
      expect.arrayContaining([
        'edge_kv_events_total{pattern="later",event="seen"} 2',
        'edge_kv_background_runs_total{pattern="later",operation="later",outcome="done"} 1',
        'edge_kv_background_store_requests_total{pattern="later",operation="later"} 1',
      ]),
    );
  });

  it("needs an API key", async ({ expect }) => {
    const answer = await shellFor("key").call("/metrics", { headers: { Authorization: "" } });
    expect(answer.code).toBe("unauthorized");
  });

  it("reports that the hub is not bound", async ({ expect }) => {
    spyOnLog("error");
    const { METRICS_HUB: _, ...unbound } = env;
    const { call } = createTestService({ env: unbound as Env, key: inject("apiKey") });
    const answer = await call("/metrics");
    expect([answer.code, answer.text.includes("METRICS_HUB is not bound")]).toEqual([
      "not_configured",
      true,
    ]);
  });
});

/** Rows that the hub has written since it started, as counted by its storage. */
const writesOf = (stub: ReturnType<typeof hub>) =>
  runInDurableObject(stub, (_, { storage }) =>
    storage.sql.exec<{ rows: number }>("SELECT total_changes() AS rows").one(),
  ).then(({ rows }) => rows);

describe("the metrics hub", () => {
  it("adds a batch once, however often or late it arrives", async ({ expect }) => {
    const first = batchOf("isolate-a", 1, { "once.get": { "status:200": 2 } });
    const second = batchOf("isolate-a", 2, { "once.get": { "status:200": 5 } });
    for (const batch of [first, first, second, first, second]) await hub().add(batch);
    await hub().add(batchOf("isolate-b", 1, { "once.get": { "status:200": 10 } }));
    expect(await hub().read()).toMatchObject({ "once.get": { "status:200": 17 } });
  });

  it("keeps totals and batch numbers when it is restarted", async ({ expect }) => {
    const batch = batchOf("isolate-c", 1, { "kept.get": { "status:200": 3, "le:0.01": 3 } });
    await hub().add(batch);
    await evictDurableObject(hub());
    await hub().add(batch);
    expect(await hub().read()).toMatchObject({ "kept.get": { "status:200": 3, "le:0.01": 3 } });
  });

  it("writes one row a minute regardless of traffic, and reports what is stored", async ({
    expect,
  }) => {
    const busy = env.METRICS_HUB.getByName("busy");
    const add = (source: string, sequence: number, canWait = true) => {
      const delta = Object.fromEntries(
        Array.from({ length: 50 }, (_, i) => [`busy.${i}`, { trips: 1 }]),
      );
      return busy.add({ ...batchOf(source, sequence, delta), canWait });
    };
    const before = await writesOf(busy);
    expect(await add("isolate-1", 1)).toBe(1);
    for (let sequence = 2; sequence < 10; sequence += 1) {
      expect(await add("isolate-1", sequence)).toBe(1);
      expect(await add("isolate-2", sequence)).toBe(0);
    }
    expect((await writesOf(busy)) - before).toBe(1);
    expect((await busy.read())["busy.7"]).toEqual({ trips: 17 });
    expect(await add("isolate-1", 9, false)).toBe(9);
    expect(await add("isolate-2", 9, false)).toBe(9);
    expect((await writesOf(busy)) - before).toBe(2);
  });

  it("receives unstored batches again after a restart", async ({ expect }) => {
    const restarted = env.METRICS_HUB.getByName("restarted");
    const counted = (sequence: number) => ({
      sequence,
      delta: { "again.get": { trips: sequence } },
    });
    await restarted.add({ source: "a", ...counted(1), canWait: true });
    await restarted.add({ source: "a", ...counted(2), canWait: true });
    await evictDurableObject(restarted);
    await restarted.add({ source: "a", ...counted(3), earlier: [counted(2)], canWait: true });
    expect(await restarted.read()).toEqual({ "again.get": { trips: 6 } });
  });

  it("reads the rows of an earlier version, even after a rollback to it", async ({ expect }) => {
    const old = env.METRICS_HUB.getByName("old");
    const oldVersionCounts = (trips: number, sequence: number) =>
      runInDurableObject(old, (_, { storage }) => {
        storage.sql.exec(`
          CREATE TABLE IF NOT EXISTS totals (subject TEXT PRIMARY KEY, counters TEXT NOT NULL) WITHOUT ROWID;
          CREATE TABLE IF NOT EXISTS sources (
            source TEXT PRIMARY KEY, sequence INTEGER NOT NULL, seen_at_ms INTEGER NOT NULL
          ) WITHOUT ROWID;
        `);
        storage.sql.exec("INSERT INTO totals VALUES ('a.get', ?)", JSON.stringify({ trips }));
        storage.sql.exec("INSERT INTO sources VALUES ('isolate', ?, ?)", sequence, Date.now());
      });
    await oldVersionCounts(40, 7);
    await evictDurableObject(old);
    expect(await old.read()).toEqual({ "a.get": { trips: 40 } });
    expect(await old.add(batchOf("isolate", 7, { "a.get": { trips: 1_000 } }))).toBe(7);
    await old.add(batchOf("isolate", 8, { "a.get": { trips: 2 } }));
    await oldVersionCounts(100, 9);
    await evictDurableObject(old);
    await old.add(batchOf("isolate", 10, { "a.get": { trips: 3 } }));
    await evictDurableObject(old);
    expect(await old.read()).toEqual({ "a.get": { trips: 145 } });
  });

  it("stores more counts than fit into one row", async ({ expect }) => {
    const full = env.METRICS_HUB.getByName("full");
    const counters = Object.fromEntries(
      Array.from({ length: COUNTERS_MAX }, (_, i) => [`code:${"x".repeat(60)}${i}`, 1_000_000]),
    );
    for (let part = 0; part < 4; part += 1) {
      const some = Array.from({ length: 105 }, (_, i) => [`many.${part}-${i}`, counters]);
      await full.add(batchOf("isolate-d", part + 1, Object.fromEntries(some)));
    }
    await evictDurableObject(full);
    const totals: Totals = await full.read();
    expect(Object.keys(totals).length).toBe(SUBJECTS_MAX + 1);
    expect(totals[OVERFLOW_LABEL]?.[`code:${"x".repeat(60)}0`]).toBe(20_000_000);
  });
});
