import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { beforeAll, describe, it } from "vitest";
import type { FaultSpec } from "../../local/stack/faults/fault.ts";
import { holdDelays } from "../../local/testing/faults/hold-delays.ts";
import { inTime } from "../../local/testing/faults/within-deadline.ts";
import { useTestStores } from "../../local/testing/stores/use-test-stores.ts";
import { deadlineAfter } from "../kernel/deadline.ts";
import { UpstreamError } from "../kernel/errors.ts";
import { GLITCH_MS } from "../kernel/store-calls/outage-rule.ts";
import { storeTraffic } from "../kernel/store-calls/store-traffic.ts";
import { neonDatabase } from "./neon.ts";
import type { PostgresPort } from "./port.ts";

const CANARY = "canary-9d1c-secret-value";

const { postgres: stores } = useTestStores("postgres");

beforeAll(async () => {
  const { port } = connect();
  await port.query("CREATE TABLE counters (name text PRIMARY KEY, n int NOT NULL)", []);
});

function connect(options: { readonly url?: string; readonly clock?: () => number } = {}) {
  const clock = options.clock ?? Date.now;
  const database = neonDatabase(options.url ?? stores.databaseUrl, clock);
  const portFor = (deadlineMs: number) => {
    const traffic = storeTraffic(() => performance.now());
    const port = database.port({ traffic, deadline: deadlineAfter(clock, deadlineMs) });
    return { port, traffic };
  };
  return { outage: database.outage, portFor, port: portFor(10_000).port };
}

function inject(fault: Omit<FaultSpec, "target">): void {
  stores.faults.add({ target: "postgres", ...fault });
}

async function catchError(work: Promise<unknown>): Promise<UpstreamError> {
  const error = await work.then(
    (reply) => new Error(`got ${JSON.stringify(reply)}`),
    (thrown: unknown) => thrown,
  );
  if (error instanceof UpstreamError) return error;
  throw error;
}

const RAISE =
  "INSERT INTO counters VALUES ($1, 1) ON CONFLICT (name) DO UPDATE SET n = counters.n + 1";

const raise = (port: PostgresPort, name: string, timeoutMs?: number) =>
  port.query(RAISE, [name], timeoutMs === undefined ? {} : { timeoutMs });

async function countOf(name: string): Promise<string | null> {
  const [row] = await connect().port.query("SELECT n FROM counters WHERE name = $1", [name]);
  return Object.values(row ?? {})[0] ?? null;
}

describe("the Neon adapter", () => {
  it("returns every column in Postgres' text format", async ({ expect }) => {
    const { port } = connect();
    const sql = `SELECT 1 AS int, 9007199254740993 AS big, true AS bool, 1.10 AS numeric,
      '{"b": 1, "a":2}'::jsonb AS jsonb, '{"b": 1,"a":2}'::json AS json,
      timestamptz '2026-11-22 10:00:00.123456+00' AS at, ARRAY[1,2] AS list, NULL AS nothing`;
    expect(await port.query(sql, [])).toEqual([
      {
        int: "1",
        big: "9007199254740993",
        bool: "t",
        numeric: "1.10",
        jsonb: '{"a": 2, "b": 1}',
        json: '{"b": 1,"a":2}',
        at: expect.stringMatching(/^2026-11-22 10:00:00\.123456\+00$/),
        list: "{1,2}",
        nothing: null,
      },
    ]);
  });

  it("finds a local endpoint by the machine's hostname", async ({ expect }) => {
    const url = new URL(stores.databaseUrl);
    url.hostname = "localhost";
    const { port } = connect({ url: url.href });
    expect(await port.query("SELECT 1 AS one", [])).toEqual([{ one: "1" }]);
  });

  it("accepts parameters of every type", async ({ expect }) => {
    const { port } = connect();
    const sql = "SELECT $1::text AS a, $2::int AS b, $3::bool AS c, $4::text AS d, $5::text[] AS e";
    const rows = await port.query(sql, ["ü'\"\\", 7, true, null, ["x,y", 'q"']]);
    expect(rows).toEqual([{ a: "ü'\"\\", b: "7", c: "t", d: null, e: '{"x,y","q\\""}' }]);
  });

  it("sends one request for a statement", async ({ expect }) => {
    const { portFor } = connect();
    const { port, traffic } = portFor(10_000);
    const before = stores.http.counters().requests;
    await port.query("SELECT 1", []);
    expect(stores.http.counters().requests - before).toBe(1);
    expect(traffic.spent()).toMatchObject({ trips: 1, requests: 1 });
  });

  describe("when the network to the database fails", () => {
    const GIVEN_MS = 1_000;
    const LATE_MS = 2_000;
    type Injected = Omit<FaultSpec, "target" | "count">;
    const cases: readonly [name: string, Injected, fault: string, applied: boolean][] = [
      ["a refused connection", { kind: "refuse" }, "unreachable", false],
      ["a request that is lost", { kind: "drop-request" }, "unreachable", false],
      ["an answer that is lost", { kind: "drop-response" }, "unreachable", true],
      ["a request that is late", { kind: "delay", delayMs: 1 }, "timeout", true],
      ["an answer that is late", { kind: "delay-response", delayMs: 1 }, "timeout", true],
      ["an answer that is not JSON", { kind: "garbage" }, "garbage", true],
      ["a front that fails", { kind: "error", status: 500, message: "no" }, "unreachable", false],
    ];
    for (const [name, injected, fault, isApplied] of cases) {
      it(`classifies ${name} as ${fault}, with outcome unknown`, async ({ expect }) => {
        const { port } = connect();
        inject({ ...injected, count: 1 });
        const release = holdDelays(stores.faults);
        const error = await inTime(LATE_MS, catchError(raise(port, name, GIVEN_MS)));
        expect(error).toMatchObject({
          fault,
          outcome: "unknown",
          storeCode: null,
          dependency: "postgres",
        });
        release();
        if (isApplied) await expect.poll(() => countOf(name)).toBe("1");
      });
    }
  });

  it("keeps the SQLSTATE of a rejected statement, with the outcome not_applied", async ({
    expect,
  }) => {
    const { port, outage } = connect();
    await raise(port, "unique");
    const cases = [
      ["INSERT INTO counters VALUES ('unique', 1)", "23505"],
      ["SELECT * FROM no_such_table", "42P01"],
      ["SELECT 1 / 0", "22012"],
      ["SELEC", "42601"],
    ] as const;
    for (const [sql, storeCode] of cases) {
      expect(await catchError(port.query(sql, []))).toMatchObject({
        fault: "refused",
        storeCode,
        outcome: "not_applied",
      });
    }
    expect(outage.state()).toBe("up");
  });

  it("reports unknown when the connection broke or the server stopped", async ({ expect }) => {
    const { port } = connect();
    for (const sqlstate of ["57P01", "08006", "58030", "XX000"]) {
      const sql = `DO $$ BEGIN RAISE EXCEPTION 'x' USING ERRCODE = '${sqlstate}'; END $$`;
      expect(await catchError(port.query(sql, []))).toMatchObject({
        fault: ["57P01", "08006"].includes(sqlstate) ? "unreachable" : "refused",
        storeCode: sqlstate,
        outcome: "unknown",
      });
    }
  });

  it("reports not_applied for a statement that the server has cancelled or could not serialize", async ({
    expect,
  }) => {
    const { port } = connect();
    for (const sqlstate of ["57014", "40001", "40P01"]) {
      const sql = `DO $$ BEGIN RAISE EXCEPTION 'x' USING ERRCODE = '${sqlstate}'; END $$`;
      expect(await catchError(port.query(sql, []))).toMatchObject({
        fault: "refused",
        storeCode: sqlstate,
        outcome: "not_applied",
      });
    }
  });

  it("puts no statement, value or database message into an error", async ({ expect }) => {
    const { port } = connect();
    const password = new URL(stores.databaseUrl).password;
    const inject1 = (fault: Omit<FaultSpec, "target">) => inject({ ...fault, count: 1 });
    const sql = `SELECT '${CANARY}'::int + $1::int`;
    const faults: (() => void)[] = [
      () => undefined,
      () => inject1({ kind: "refuse" }),
      () => inject1({ kind: "garbage" }),
      () => inject1({ kind: "drop-response" }),
      () => inject1({ kind: "error", status: 500, message: CANARY }),
      () => inject1({ kind: "hang" }),
    ];
    for (const prepare of faults) {
      prepare();
      const error = await catchError(port.query(sql, [CANARY], { timeoutMs: 100 }));
      const all = [error.message, error.stack, error.cause, JSON.stringify(error)].join("\n");
      expect(all).not.toContain(CANARY);
      expect(all).not.toContain(password);
    }
  });

  it("never shows a rejected password", async ({ expect }) => {
    const url = new URL(stores.databaseUrl);
    url.password = CANARY;
    const error = await catchError(connect({ url: url.href }).port.query("SELECT 1", []));
    expect(error).toMatchObject({ outcome: "not_applied", storeCode: "28P01" });
    expect(`${error.stack}${JSON.stringify(error)}`).not.toContain(CANARY);
  });

  it("treats an incomplete response as a timeout", async ({ expect }) => {
    const server = createServer((_, response) => {
      response.writeHead(200, { "Content-Length": "100" }).write('{"rows":');
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port: tcpPort } = server.address() as AddressInfo;
    const { port } = connect({ url: `postgres://u:p@127.0.0.1:${tcpPort}/d` });
    const error = await catchError(port.query("SELECT 1", [], { timeoutMs: 100 }));
    server.closeAllConnections();
    server.close();
    expect(error).toMatchObject({ fault: "timeout", outcome: "unknown" });
  });

  it("ends a call at the caller's deadline, and sends none after it", async ({ expect }) => {
    let nowMs = 0;
    const { portFor } = connect({ clock: () => nowMs });
    const { port } = portFor(100);
    inject({ kind: "hang", count: 1 });
    expect(await catchError(raise(port, "late"))).toMatchObject({
      fault: "timeout",
      outcome: "unknown",
    });
    await expect.poll(() => stores.faults.list()).toEqual([]);
    nowMs = 100;
    const before = stores.http.counters().requests;
    expect(await catchError(raise(port, "late"))).toMatchObject({
      fault: "timeout",
      outcome: "not_applied",
    });
    expect(stores.http.counters().requests).toBe(before);
  });

  it("probes a dead database, and serves the first call after it has returned", async ({
    expect,
  }) => {
    let nowMs = 0;
    const { port, portFor, outage } = connect({ clock: () => nowMs });
    inject({ kind: "drop-request" });
    for (nowMs of [0, GLITCH_MS]) await catchError(port.query("SELECT 1", []));
    expect(await catchError(port.query("SELECT 1", []))).toMatchObject({
      fault: "circuit_open",
      outcome: "not_applied",
    });
    stores.faults.clear();
    expect(await portFor(10_000).port.query("SELECT 1 AS one", [])).toEqual([{ one: "1" }]);
    expect(outage.state()).toBe("up");
  });

  it("keeps calling a database that responds with rejections", async ({ expect }) => {
    let nowMs = 0;
    const { port, outage } = connect({ clock: () => nowMs });
    outage.failed("hanging", -GLITCH_MS);
    for (let rejections = 0; rejections < 3; rejections += 1) {
      const error = await catchError(port.query("SELECT 1 / 0", []));
      expect(error).toMatchObject({ fault: "refused" });
      nowMs += GLITCH_MS;
    }
    expect(outage.state()).toBe("up");
  });

  it("never sends a statement twice", async ({ expect }) => {
    const { port } = connect();
    inject({ kind: "drop-response", count: 1 });
    await catchError(raise(port, "once"));
    expect(await countOf("once")).toBe("1");
  });
});

describe("the statements of one tick", () => {
  const CAST = "SELECT $1::int AS n";

  /** The value or the error code of each statement, and the number of requests. */
  async function together(statements: readonly (readonly [string, string])[], isRead = true) {
    const { port, traffic } = connect().portFor(60_000);
    const results = await Promise.all(
      statements.map(([text, value]) =>
        port.query(text, [value], { isRead, timeoutMs: 30_000 }).then(
          ([row]) => row?.["n"],
          (error: UpstreamError) => error.storeCode,
        ),
      ),
    );
    return [...results, traffic.spent().requests];
  }

  const casts = (...values: string[]) => values.map((value) => [CAST, value] as const);

  it("share a request only if they are reads", async ({ expect }) => {
    expect(await together(casts("1", "2", "3"))).toEqual(["1", "2", "3", 1]);
    expect(await together(casts("1", "2", "3"), false)).toEqual(["1", "2", "3", 3]);
  });

  it("are split by number and by size", async ({ expect }) => {
    const requestsOf = async (count: number, value: string) =>
      (await together(Array(count).fill(["SELECT length($1) AS n", value]))).at(-1);
    const large = "x".repeat(400_000);
    expect([await requestsOf(32, "x"), await requestsOf(33, "x")]).toEqual([1, 2]);
    expect([await requestsOf(2, large), await requestsOf(3, large)]).toEqual([1, 2]);
  });

  it("do not fail because of another statement in the batch", async ({ expect }) => {
    expect(await together(casts("1", "two", "3"))).toEqual(["1", "22P02", "3", 4]);
    const missing = ["SELECT $1 FROM missing", "1"] as const;
    expect(await together([missing, ...casts("2")])).toEqual(["42P01", "2", 3]);
    inject({ kind: "error", count: 1, status: 507, message: "response is too large" });
    expect(await together(casts("1", "2"))).toEqual(["1", "2", 3]);
  });

  it("all fail if the response is lost, and ignore a duplicate", async ({ expect }) => {
    inject({ kind: "drop-response", count: 1 });
    expect(await together(casts("1", "2"))).toEqual([null, null, 1]);
    inject({ kind: "duplicate", count: 1, delayMs: 1 });
    expect(await together(casts("1", "2"))).toEqual(["1", "2", 1]);
  });

  it("are not resent after an error that applies to all of them", async ({ expect }) => {
    const missing = ["SELECT $1 FROM missing", "1"] as const;
    expect(await together([missing, missing])).toEqual(["42P01", "42P01", 1]);
  });
});
