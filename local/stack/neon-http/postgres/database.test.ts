import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { Pool } from "pg";
import { afterAll, beforeAll, describe, it, onTestFinished, vi } from "vitest";
import type { SqlDatabase, SqlOutcome } from "../database.ts";
import { type ForeignServer, foreignServer } from "../test/external-server.ts";
import { lastRows, single, transaction } from "../test/sql-calls.ts";
import { openPostgres, type PostgresOptions } from "./database.ts";
import { PostgresRequest } from "./request.ts";

const codeOf = (outcome: SqlOutcome) =>
  outcome.kind === "failed" ? outcome.error.code : outcome.kind;

/** The size of the pool. */
const CONNECTIONS = 20;

/** The server's machine settings differ from Neon's. */
let postgres: ForeignServer;
/** Each test uses its own table names. */
let database: SqlDatabase;

beforeAll(async () => {
  postgres = await foreignServer();
  database = await openPostgres({ connectionString: postgres.connectionString });
});
afterAll(async () => {
  await database.close();
  await postgres.dispose();
});

/** Opens another pool, which is closed when the test ends. */
async function open(options: Partial<PostgresOptions> = {}): Promise<SqlDatabase> {
  const own = await openPostgres({ connectionString: postgres.connectionString, ...options });
  onTestFinished(() => own.close());
  return own;
}

describe("values", () => {
  it("passes values as Postgres' own text in both directions", async ({ expect }) => {
    const rows = await lastRows(
      single(
        database,
        `SELECT $1::int8, $2::numeric, $3::bool, $4::bytea, $5::jsonb, $6::text[], $7::timestamptz(6)`,
        "9007199254740993",
        "1.10",
        "true",
        "\\xdeadbeef",
        '{"a": 1}',
        '{a,NULL,"b c"}',
        "2024-02-29 12:34:56.789012+00",
      ),
    );
    expect(rows).toEqual([
      [
        "9007199254740993",
        "1.10",
        "t",
        "\\xdeadbeef",
        '{"a": 1}',
        '{a,NULL,"b c"}',
        "2024-02-29 12:34:56.789012+00",
      ],
    ]);
  });

  it("distinguishes NULL from an empty string, and returns void as empty", async ({ expect }) => {
    const rows = await lastRows(
      single(database, "SELECT $1::text, $2::text, pg_sleep(0)", null, ""),
    );
    expect(rows).toEqual([[null, "", ""]]);
  });

  it("describes the columns even when there are no rows", async ({ expect }) => {
    await single(database, "CREATE TABLE described (id int4 PRIMARY KEY, name varchar(20))");
    const outcome = await single(database, "SELECT name, 1::int2 AS one FROM described");
    expect(outcome).toMatchObject({
      results: [
        {
          rows: [],
          fields: [
            { name: "name", dataTypeID: 1043, columnID: 2, dataTypeSize: -1, dataTypeModifier: 24 },
            { name: "one", dataTypeID: 21, tableID: 0, columnID: 0, dataTypeSize: 2 },
          ],
        },
      ],
    });
    expect(outcome).not.toMatchObject({ results: [{ fields: [{ tableID: 0 }, {}] }] });
  });

  it("round-trips a text and a bytea of 1 MiB with arbitrary bytes", async ({ expect }) => {
    const text = 'é\u{1f600}\n"\\\t'.repeat(120_000).slice(0, 1 << 20);
    const bytes = Buffer.alloc(1 << 20, Buffer.from(Array.from({ length: 256 }, (_, i) => i)));
    const hex = `\\x${bytes.toString("hex")}`;
    const [row] = await lastRows(single(database, "SELECT $1::text, $2::bytea", text, hex));
    expect(row?.[0] === text).toBe(true);
    expect(row?.[1] === hex).toBe(true);
  });

  it("accepts 65,535 parameters, the protocol's maximum", async ({ expect }) => {
    const params = Array.from({ length: 65_535 }, (_, i) => `${i}`);
    const list = params.map((_, i) => `$${i + 1}::int4`).join(",");
    const rows = await lastRows(
      single(database, `SELECT sum(v) FROM unnest(ARRAY[${list}]) AS v`, ...params),
    );
    expect(rows).toEqual([["2147385345"]]);
  });
});

describe("a statement", () => {
  it("returns the command tag as the server sends it", async ({ expect }) => {
    const tags: string[] = [];
    for (const text of [
      "CREATE TABLE tagged (id int4 PRIMARY KEY)",
      "INSERT INTO tagged SELECT generate_series(1, 3)",
      "UPDATE tagged SET id = id WHERE id > 3",
      "WITH gone AS (DELETE FROM tagged WHERE id = 1) INSERT INTO tagged VALUES (4), (5)",
      "SELECT 1 WHERE false",
      "",
    ]) {
      const outcome = await single(database, text);
      tags.push(outcome.kind === "done" ? (outcome.results[0]?.commandTag ?? "?") : outcome.kind);
    }
    expect(tags).toEqual(["CREATE TABLE", "INSERT 0 3", "UPDATE 0", "INSERT 0 2", "SELECT 0", ""]);
  });

  it("rejects two statements in one query", async ({ expect }) => {
    const outcome = await single(database, "SELECT 1; SELECT 2");
    expect(outcome).toMatchObject({
      error: {
        code: "42601",
        message: "cannot insert multiple commands into a prepared statement",
      },
    });
  });

  it("returns every field of an error, and nothing from the request", async ({ expect }) => {
    await single(database, "CREATE TABLE unique_things (id int4 CONSTRAINT only_one PRIMARY KEY)");
    await single(database, "INSERT INTO unique_things VALUES (1)");
    const outcome = await single(database, "INSERT INTO unique_things VALUES ($1)", "1");
    expect(outcome).toEqual({
      kind: "failed",
      error: {
        message: 'duplicate key value violates unique constraint "only_one"',
        code: "23505",
        severity: "ERROR",
        detail: "Key (id)=(1) already exists.",
        hint: null,
        position: null,
        internalPosition: null,
        internalQuery: null,
        where: null,
        schema: "public",
        table: "unique_things",
        column: null,
        dataType: null,
        constraint: "only_one",
        file: "nbtinsert.c",
        line: expect.stringMatching(/^\d+$/),
        routine: "_bt_check_unique",
      },
    });
  });

  it("returns the position of an error, or its internal position inside a function", async ({
    expect,
  }) => {
    expect(await single(database, "SELECT oops FROM nowhere")).toMatchObject({
      error: { code: "42P01", position: "18", internalPosition: null, internalQuery: null },
    });
    await single(
      database,
      "CREATE FUNCTION broken() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT oops); END $$",
    );
    expect(await single(database, "SELECT broken()")).toMatchObject({
      error: {
        code: "42703",
        position: null,
        internalPosition: expect.stringMatching(/^\d+$/),
        internalQuery: expect.stringContaining("SELECT oops"),
        where: expect.stringContaining("PL/pgSQL function broken()"),
      },
    });
  });

  it("rejects a NUL in a string, as the server does", async ({ expect }) => {
    expect(codeOf(await single(database, "SELECT $1::text", "a\0b"))).toBe("22021");
  });

  it("reports COPY as an unexpected message, and keeps working", async ({ expect }) => {
    await single(database, "CREATE TABLE copied (id int4)");
    expect(await single(database, "COPY copied FROM STDIN")).toEqual({
      kind: "unexpected-message",
    });
    expect(await single(database, "COPY (SELECT 1) TO STDOUT")).toEqual({
      kind: "unexpected-message",
    });
    expect(await lastRows(single(database, "SELECT count(*) FROM copied"))).toEqual([["0"]]);
  });
});

/** Neon's settings, regardless of the machine's and the server's. */
const SETTINGS = {
  TimeZone: "GMT",
  DateStyle: "ISO, MDY",
  IntervalStyle: "postgres",
  bytea_output: "hex",
  extra_float_digits: "1",
  search_path: '"$user", public',
  standard_conforming_strings: "on",
  client_encoding: "UTF8",
  array_nulls: "on",
  transform_null_equals: "off",
  xmlbinary: "base64",
  default_text_search_config: "pg_catalog.english",
  default_transaction_isolation: "read committed",
  default_transaction_read_only: "off",
  lock_timeout: "0",
  lc_messages: "C",
  lc_monetary: "C",
  lc_numeric: "C",
  lc_time: "C",
};

describe("the session of a request", () => {
  it("has the session settings of Neon", async ({ expect }) => {
    const names = Object.keys(SETTINGS);
    const text = `SELECT ${names.map((name) => `current_setting('${name}')`).join(", ")}`;
    const [row = []] = await lastRows(single(database, text));
    expect(Object.fromEntries(names.map((name, index) => [name, row[index]]))).toEqual(SETTINGS);
  });

  it("ends a transaction that was left open with its request", async ({ expect }) => {
    await single(database, "CREATE TABLE left_open (id int4)");
    await single(database, "BEGIN");
    await single(database, "INSERT INTO left_open VALUES (1)");
    await single(database, "ROLLBACK");
    expect(await lastRows(single(database, "SELECT id FROM left_open"))).toEqual([["1"]]);
  });
});

describe("the next request on a connection", () => {
  /** Returns a function that runs each statement as its own request, always on the same connection. */
  function oneConnection() {
    const { connectionString } = postgres;
    const options =
      "-c statement_timeout=0 -c lock_timeout=0 -c default_transaction_read_only=off -c search_path=public";
    const pool = new Pool({ connectionString, options, max: 1, idleTimeoutMillis: 0 });
    onTestFinished(() => pool.end());
    return async (text: string) => {
      const request = new PostgresRequest(await pool.connect(), connectionString);
      const outcome = request.run({ kind: "single", statement: { text, params: [] } }, undefined);
      await request.releaseConnection(await outcome);
      return await lastRows(outcome);
    };
  }

  const SESSION_STATE = `SELECT pg_backend_pid(), current_user, session_user, current_setting('search_path'),
    current_setting('transaction_isolation'), current_setting('transaction_read_only'),
    coalesce(current_setting('app.user', true), ''), to_regclass('scratch'),
    (SELECT count(*) FROM pg_prepared_statements), (SELECT count(*) FROM pg_cursors),
    (SELECT count(*) FROM pg_listening_channels()),
    (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid())`;

  it.for([
    "SET search_path = 'elsewhere'",
    "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY",
    "SELECT set_config('app.user', 'alice', false)",
    "CREATE TEMPORARY TABLE scratch (id int4)",
    "DO $$ BEGIN CREATE TEMPORARY TABLE scratch (); SET default_transaction_read_only = on; END $$",
    "PREPARE once AS SELECT 1",
    "DECLARE held CURSOR WITH HOLD FOR SELECT 1",
    "LISTEN news",
    "SELECT pg_advisory_lock(42)",
    "SET ROLE pg_monitor",
    "SET SESSION AUTHORIZATION pg_monitor",
  ])("sees no trace of %s", async (text, { expect }) => {
    const sql = oneConnection();
    const clean = await sql(SESSION_STATE);
    await sql(text);
    expect(await sql(SESSION_STATE)).toEqual(clean);
  });

  it("reuses a function's query plans, but not a sequence's last value", async ({ expect }) => {
    const sql = oneConnection();
    await sql("CREATE SEQUENCE plans");
    // The planner evaluates an immutable function, so each new plan returns a new number.
    await sql(
      "CREATE FUNCTION next_plan() RETURNS int8 IMMUTABLE AS $$ SELECT nextval('plans') $$ LANGUAGE sql",
    );
    await sql(
      "CREATE FUNCTION plan_id() RETURNS int8 AS $$ BEGIN RETURN (SELECT next_plan()); END $$ LANGUAGE plpgsql",
    );
    expect(await sql("SELECT plan_id()")).toEqual(await sql("SELECT plan_id()"));
    await expect(sql("SELECT lastval()")).rejects.toThrow("55000");
  });
});

describe("a transaction", () => {
  it("applies all statements of a transaction, or none", async ({ expect }) => {
    await single(database, "CREATE TABLE whole (id int4 PRIMARY KEY)");
    const refused = await transaction(database, [
      "INSERT INTO whole VALUES (1)",
      "INSERT INTO whole VALUES (2)",
      "INSERT INTO whole VALUES (1)",
    ]);
    expect(codeOf(refused)).toBe("23505");
    expect(await lastRows(single(database, "SELECT id FROM whole"))).toEqual([]);
    const applied = await transaction(database, [
      "INSERT INTO whole VALUES (3)",
      "SELECT id FROM whole",
    ]);
    expect(applied).toMatchObject({
      results: [{ commandTag: "INSERT 0 1" }, { rows: [["3"]] }],
    });
  });

  it("fails at COMMIT if a deferred constraint is violated", async ({ expect }) => {
    await single(
      database,
      "CREATE TABLE deferred (id int4 PRIMARY KEY DEFERRABLE INITIALLY DEFERRED)",
    );
    const refused = await transaction(database, [
      "INSERT INTO deferred VALUES (1)",
      "INSERT INTO deferred VALUES (1)",
    ]);
    expect(codeOf(refused)).toBe("23505");
    expect(await lastRows(single(database, "SELECT id FROM deferred"))).toEqual([]);
  });

  it("applies the requested isolation, read-only and deferrable modes to that transaction only", async ({
    expect,
  }) => {
    const show = `SELECT current_setting('transaction_isolation'),
      current_setting('transaction_read_only'), current_setting('transaction_deferrable')`;
    for (const isolation of ["SERIALIZABLE", "REPEATABLE READ", "READ UNCOMMITTED"] as const) {
      const rows = await lastRows(
        transaction(database, [show], { isolation, isReadOnly: true, isDeferrable: true }),
      );
      expect(rows).toEqual([[isolation.toLowerCase(), "on", "on"]]);
      expect(await lastRows(transaction(database, [show]))).toEqual([
        ["read committed", "off", "off"],
      ]);
    }
    const refused = await transaction(database, ["CREATE TABLE no (id int4)"], {
      isReadOnly: true,
    });
    expect(codeOf(refused)).toBe("25006");
  });

  it("does not leak the mode of a failed transaction", async ({ expect }) => {
    await transaction(database, ["SELECT 1/0"], { isolation: "SERIALIZABLE", isReadOnly: true });
    expect(
      await lastRows(single(database, "SELECT current_setting('transaction_isolation')")),
    ).toEqual([["read committed"]]);
  });

  it("never shows half of a concurrent transaction", async ({ expect }) => {
    await single(database, "CREATE TABLE pairs (id int4, half text)");
    const writers = Array.from({ length: 20 }, (_, i) =>
      transaction(database, [
        `INSERT INTO pairs VALUES (${i}, 'left')`,
        `SELECT pg_sleep(0.002)`,
        `INSERT INTO pairs VALUES (${i}, 'right')`,
      ]),
    );
    const readers = Array.from({ length: 40 }, () =>
      lastRows(
        single(
          database,
          "SELECT count(*) FROM (SELECT id FROM pairs GROUP BY id HAVING count(*) <> 2) h",
        ),
      ),
    );
    expect(await Promise.all(readers)).toEqual(Array.from({ length: 40 }, () => [["0"]]));
    expect((await Promise.all(writers)).map(({ kind }) => kind)).toEqual(
      Array.from({ length: 20 }, () => "done"),
    );
  });
});

describe("limits on size, time and queueing", () => {
  it("gives up on a result larger than 10 MiB, and rolls its transaction back", async ({
    expect,
  }) => {
    await single(database, "CREATE TABLE before_large (id int4)");
    const large = "SELECT repeat('x', 1048576) FROM generate_series(1, 11)";
    expect(await single(database, large)).toEqual({ kind: "too-large" });
    expect(await transaction(database, ["INSERT INTO before_large VALUES (1)", large])).toEqual({
      kind: "too-large",
    });
    expect(await lastRows(single(database, "SELECT id FROM before_large"))).toEqual([]);
    const fits = "SELECT repeat('x', 1048576) FROM generate_series(1, 9)";
    expect((await lastRows(single(database, fits))).length).toBe(9);
  });

  it("cancels and rolls back a statement that takes too long, and serves the next", async ({
    expect,
  }) => {
    const slow = await open({ statementTimeoutMs: 3_000 });
    await single(slow, "CREATE TABLE before_slow (id int4)");
    const ended = await transaction(slow, [
      "INSERT INTO before_slow VALUES (1)",
      "SELECT pg_sleep(60)",
    ]);
    expect(ended).toMatchObject({
      kind: "failed",
      error: { code: "57014", message: "canceling statement due to statement timeout" },
    });
    expect(await lastRows(single(slow, "SELECT id FROM before_slow"))).toEqual([]);
  });

  it("gives each statement the full timeout, in a batch and after another request", async ({
    expect,
  }) => {
    const timed = await open({ statementTimeoutMs: 3_000 });
    // Each nap is far shorter than the timeout, but together they are longer.
    const nap = "SELECT pg_sleep(0.05)";
    expect((await transaction(timed, Array(62).fill(nap))).kind).toBe("done");
    expect((await single(timed, nap)).kind).toBe("done");
    expect((await single(timed, nap)).kind).toBe("done");
  });

  it("rejects a request when the queue is full or it has waited too long", async ({ expect }) => {
    const small = await open({ waitingMax: 1, waitMaxMs: 100 });
    const busy = Array.from({ length: CONNECTIONS }, () => single(small, "SELECT pg_sleep(2)"));
    const waits = single(small, "CREATE TABLE too_late (id int4)");
    const oneTooMany = single(small, "CREATE TABLE too_many (id int4)");
    expect(await oneTooMany).toEqual({ kind: "busy" });
    expect(await waits).toEqual({ kind: "busy" });
    await Promise.all(busy);
    expect(
      await lastRows(single(small, "SELECT to_regclass('too_late'), to_regclass('too_many')")),
    ).toEqual([[null, null]]);
  });

  it("drops a request that is aborted while queued", async ({ expect }) => {
    const busy = Array.from({ length: CONNECTIONS }, () =>
      single(database, "SELECT pg_sleep(0.2)"),
    );
    const givenUp = new AbortController();
    const waits = database.run(
      { kind: "single", statement: { text: "CREATE TABLE given_up (id int4)", params: [] } },
      givenUp.signal,
    );
    givenUp.abort();
    expect(await waits).toEqual({ kind: "cancelled" });
    await Promise.all(busy);
    expect(await lastRows(single(database, "SELECT to_regclass('given_up')"))).toEqual([[null]]);
  });

  it("runs nothing once it is closed, and can be closed twice", async ({ expect }) => {
    const closed = await open();
    await closed.close();
    await closed.close();
    expect((await single(closed, "SELECT 1")).kind).toBe("unavailable");
  });
});

describe("settings that the user has chosen", () => {
  const shown = async (url: string, name: string) => {
    const own = await open({ connectionString: url });
    return (await lastRows(single(own, `SHOW ${name}`)))[0]?.[0];
  };

  it("keeps what SQL has set for the database", async ({ expect }) => {
    await single(database, "ALTER DATABASE postgres SET timezone = 'Asia/Tokyo'");
    expect(await shown(postgres.connectionString, "timezone")).toBe("Asia/Tokyo");
    await single(database, "ALTER DATABASE postgres RESET timezone");
  });

  it("takes options from its URL, but not from the shell", async ({ expect }) => {
    vi.stubEnv("PGOPTIONS", "-c timezone=Asia/Tokyo");
    const asked = `${postgres.connectionString}&options=${encodeURIComponent("-c datestyle=SQL")}`;
    expect(await shown(asked, "timezone")).toBe("GMT");
    expect(await shown(asked, "datestyle")).toBe("SQL, MDY");
    vi.unstubAllEnvs();
  });
});

/** Returns once two callers have arrived. It counts with a sequence, which is not transactional. */
const meet = (place: string) => `DO $$ BEGIN
  PERFORM nextval('${place}');
  FOR i IN 1..2000 LOOP
    IF (SELECT last_value FROM ${place}) >= 2 THEN RETURN; END IF;
    PERFORM pg_sleep(0.01);
  END LOOP;
  RAISE EXCEPTION 'nobody else came to ${place}';
END $$`;

describe("concurrent requests", () => {
  const meetingPlace = async (place: string) => {
    await single(database, `CREATE SEQUENCE ${place}`);
    return meet(place);
  };

  it("runs requests in parallel", async ({ expect }) => {
    const here = await meetingPlace("in_parallel");
    const outcomes = await Promise.all([single(database, here), single(database, here)]);
    expect(outcomes.map(codeOf)).toEqual(["done", "done"]);
  });

  it("has real serialization failures", async ({ expect }) => {
    await single(database, "CREATE TABLE skew (class int4)");
    const [read, written] = [await meetingPlace("both_read"), await meetingPlace("both_wrote")];
    const batch = (reads: number, writes: number) =>
      transaction(
        database,
        [
          `SELECT count(*) FROM skew WHERE class = ${reads}`,
          read,
          `INSERT INTO skew VALUES (${writes})`,
          written,
        ],
        { isolation: "SERIALIZABLE" },
      );
    const outcomes = await Promise.all([batch(1, 2), batch(2, 1)]);
    expect(outcomes.map(codeOf).sort()).toEqual(["40001", "done"]);
  });

  it("has real deadlocks, and real locks to wait for", async ({ expect }) => {
    await single(database, "CREATE TABLE locked AS SELECT generate_series(1, 2) AS id");
    const lock = (id: number, how = "") =>
      `SELECT id FROM locked WHERE id = ${id} FOR UPDATE ${how}`;
    const [have, held, asked] = [
      await meetingPlace("both_have_one"),
      await meetingPlace("one_is_held"),
      await meetingPlace("one_was_refused"),
    ];
    const outcomes = await Promise.all([
      transaction(database, [lock(1), have, lock(2)]),
      transaction(database, [lock(2), have, lock(1)]),
    ]);
    expect(outcomes.map(codeOf).sort()).toEqual(["40P01", "done"]);
    const [holds, refused] = await Promise.all([
      transaction(database, [lock(1), held, asked]),
      transaction(database, [held, lock(1, "NOWAIT")]).then(async (outcome) => {
        await single(database, asked);
        return outcome;
      }),
    ]);
    expect([codeOf(holds), codeOf(refused)]).toEqual(["done", "55P03"]);
  });
});

/** Ignores the first cancellation, and keeps running for this long. */
const stubborn = (runsOnSeconds: number) => `DO $$ BEGIN
  BEGIN PERFORM pg_sleep(30); EXCEPTION WHEN query_canceled THEN NULL; END;
  PERFORM pg_sleep(${runsOnSeconds});
END $$`;

describe("an aborted request", () => {
  const isActive = async (text: string) => {
    const active = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query = $1";
    return (await lastRows(single(database, active, text)))[0]?.[0] !== "0";
  };

  it("reports a batch that was already applied as done, and keeps its connection", async ({
    expect,
  }) => {
    await single(database, "CREATE TABLE applied (pid int4)");
    const own = await open();
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    try {
      const givenUp = new AbortController();
      const texts = ["INSERT INTO applied VALUES (pg_backend_pid())", stubborn(0)];
      const statements = texts.map((text) => ({ text, params: [] }));
      const mode = { isolation: null, isReadOnly: false, isDeferrable: false };
      const runs = own.run({ kind: "transaction", statements, mode }, givenUp.signal);
      await until(() => isActive(stubborn(0)));
      givenUp.abort();
      expect((await runs).kind).toBe("done");
      await vi.advanceTimersByTimeAsync(2_000);
    } finally {
      vi.useRealTimers();
    }
    // Long enough for a terminated session to disappear.
    await single(database, "SELECT pg_sleep(0.3)");
    const kept = "SELECT count(*) FROM applied JOIN pg_stat_activity USING (pid)";
    expect(await lastRows(single(database, kept))).toEqual([["1"]]);
  });

  it("closes the connection of a query that ignores cancellation", async ({ expect }) => {
    const givenUp = new AbortController();
    const statement = { text: stubborn(10), params: [] };
    const runs = database.run({ kind: "single", statement }, givenUp.signal);
    await until(() => isActive(statement.text));
    givenUp.abort();
    expect(await runs).toEqual({ kind: "cancelled" });
  });

  it("is ended shortly after the database is closed, if it is still running", async ({
    expect,
  }) => {
    const closing = await open();
    const runs = single(closing, "SELECT pg_sleep(10.5)");
    await until(() => isActive("SELECT pg_sleep(10.5)"));
    await closing.close();
    expect((await runs).kind).toBe("lost");
  });
});

describe("a connection that breaks", () => {
  it("cancels an aborted query, and reuses the connection", async ({ expect }) => {
    await single(database, "CREATE TABLE given_up_on (id int4)");
    const givenUp = new AbortController();
    const text = "INSERT INTO given_up_on SELECT 1 FROM pg_sleep(30)";
    const runs = database.run({ kind: "single", statement: { text, params: [] } }, givenUp.signal);
    const active = `SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query = '${text}'`;
    await until(async () => (await lastRows(single(database, active)))[0]?.[0] === "1");
    givenUp.abort();
    expect(await runs).toEqual({ kind: "cancelled" });
    // The caller gets its result immediately, and the cancellation reaches the server on another connection.
    await until(async () => (await lastRows(single(database, active)))[0]?.[0] === "0");
    expect(await lastRows(single(database, "SELECT id FROM given_up_on"))).toEqual([]);
  });

  it("reports that the server ended the session, and opens another", async ({ expect }) => {
    const ended = await single(database, "SELECT pg_terminate_backend(pg_backend_pid())");
    expect(codeOf(ended)).toBe("57P01");
    expect((await single(database, "SELECT 1")).kind).toBe("done");
  });

  it("reports why the server rejects connections", async ({ expect }) => {
    await single(database, "CREATE DATABASE shut");
    const url = new URL(postgres.connectionString);
    url.pathname = "/shut";
    const shut = await openPostgres({ connectionString: url.href });
    await single(database, "ALTER DATABASE shut ALLOW_CONNECTIONS false");
    const sessions = "FROM pg_stat_activity WHERE datname = 'shut'";
    await single(database, `SELECT pg_terminate_backend(pid) ${sessions}`);
    // Until the last old session is gone, a request may still be assigned to one.
    let outcome = await single(shut, "SELECT 1");
    while (outcome.kind !== "unavailable") outcome = await single(shut, "SELECT 1");
    expect(outcome).toMatchObject({
      kind: "unavailable",
      error: { code: "55000", message: 'database "shut" is not currently accepting connections' },
    });
    await shut.close();
  });

  it("reports the outcome when the server dies, and recovers when it is back", async ({
    expect,
  }) => {
    const runs = single(database, "SELECT pg_sleep(30)");
    const active = "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(30)'";
    await until(async () => (await lastRows(single(database, active)))[0]?.[0] === "1");
    await postgres.kill();
    const ended = await runs;
    expect(ended.kind === "lost" || codeOf(ended) === "57P02", JSON.stringify(ended)).toBe(true);
    // The pool may not have noticed yet that its other sessions are dead, and assigns a request to each.
    let outcome = await single(database, "SELECT 1");
    while (outcome.kind === "lost" || codeOf(outcome)?.startsWith("57P0")) {
      outcome = await single(database, "SELECT 1");
    }
    expect(outcome).toMatchObject({
      kind: "unavailable",
      message: expect.stringContaining("ENOENT"),
      error: null,
    });
    await postgres.start();
    expect((await single(database, "SELECT 1")).kind).toBe("done");
  });

  it("fails fast for an unreachable server or an invalid connection string", async ({ expect }) => {
    const hangsUp = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    await once(hangsUp, "listening");
    const { port } = hangsUp.address() as AddressInfo;
    const connectionString = `postgres://u@127.0.0.1:${port}/d`;
    await expect(openPostgres({ connectionString })).rejects.toThrow(
      `Postgres at 127.0.0.1:${port} does not respond`,
    );
    hangsUp.close();
    await expect(openPostgres({ connectionString: "localhost:5432" })).rejects.toThrow(
      "Use the form postgres://user:password@host:5432/db",
    );
  });
});

/** Polls until the condition holds, or until the test times out. */
async function until(isSo: () => Promise<boolean>): Promise<void> {
  while (!(await isSo())) await new Promise((resolve) => setImmediate(resolve));
}
