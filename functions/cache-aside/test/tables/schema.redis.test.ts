import { beforeEach, describe, expect, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { directPostgres } from "../../../../local/testing/stores/direct-stores.ts";
import { useStarted } from "../../../../local/testing/stores/use-test-stores.ts";
import { sleep } from "../../../../shared/kernel/time.ts";
import type { PostgresPort } from "../../../../shared/postgres/port.ts";
import type { Precondition } from "../../../../shared/protocols/records/write-types.ts";
import {
  createMigrationState,
  WRITE_FALLBACK_MS,
  withAutoMigration,
} from "../../postgres/auto-migrate.ts";
import { listItems } from "../../postgres/item-list.ts";
import {
  loadItem,
  purgeItem,
  TOO_MANY_OPS,
  UNEXPIRED_REJECTIONS_MAX,
  UNEXPIRED_WRITES_MAX,
  writeItem,
} from "../../postgres/items.ts";
import schema from "../../postgres/schema.sql";
import { EARLIER_SCHEMA } from "./legacy-schema.ts";
import schemaOf060 from "./schema-0.6.0.sql";
import schemaOf070 from "./schema-0.7.0.sql";
import schemaOf0160 from "./schema-0.16.0.sql";

const ITEM = { instance: "test", tenant: "app", id: "stock" };

const newAttempt = () => ({ timeoutMs: 30_000, expiresAtMs: Date.now() + 13_000 });

const postgres = useStarted(directPostgres, (started) => started.close());
const sql = (text: string) => postgres.query(text, []);
const run = (statements: string) => sql(`DO $run$ BEGIN ${statements}; END $run$`);

beforeEach(() =>
  run(`RESET ROLE; RESET search_path; DROP SCHEMA IF EXISTS public, other CASCADE;
      DROP ROLE IF EXISTS worker, authenticated, anonymous; CREATE SCHEMA public; CREATE SCHEMA other`),
);

/** @param beforeQuery runs before each statement that the isolate sends */
function startIsolate(beforeQuery: () => unknown = () => {}) {
  const time = { nowMs: 0 };
  const onLost = vi.fn();
  // The connection takes one statement at a time.
  let idle: Promise<unknown> = Promise.resolve();
  const query = vi.fn<PostgresPort["query"]>((...statement) => {
    const rows = idle.then(beforeQuery).then(() => postgres.query(...statement));
    idle = rows.catch(() => {});
    return rows;
  });
  const attempts = { clock: () => time.nowMs, random: Math.random, sleep };
  const port = withAutoMigration({ query }, createMigrationState(), attempts, onLost);
  const write = (id: string, condition: Precondition = { kind: "none" }) => {
    const op = { id, body: "hash", nonce: crypto.randomUUID() };
    return writeItem(port, { item: ITEM, value: "1", op, condition }, newAttempt());
  };
  return { time, onLost, query, write };
}

const ABSENT = { kind: "absent" } as const;
const REPLAYED_REJECTION = { kind: "refused", isReplayed: true };
const NOW_MS = "(extract(epoch FROM clock_timestamp()) * 1000)::bigint";

/** Writes with the operation IDs `<name>1` to `<name><count>`. The default is the function of 0.6.0. */
const writeInSql = (name: string, { count = 1, onlyIf = "any", using = "v3" } = {}) =>
  sql(`SELECT kind, replayed FROM generate_series(1, ${count}) n, edge_kv_items_write_${using}(
    'test', 'app', 'stock', '1', '${name}' || n, 'hash', 'old', ${NOW_MS} + 13000, '${onlyIf}', NULL)`);

/** Sets the expiry of all the records in a column, relative to now. */
const expireIn = (column: "ops" | "rejections", ms: number) =>
  sql(`UPDATE edge_kv_items SET ${column} = (
    SELECT jsonb_object_agg(key, jsonb_set(value, '{u}', to_jsonb(${NOW_MS} + ${ms}))) FROM jsonb_each(${column}))`);

const becomeNewRole = (role: string) =>
  run(`CREATE ROLE ${role}; GRANT USAGE ON SCHEMA public TO ${role};
    GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO ${role};
    GRANT USAGE ON edge_kv_items_version TO ${role}; SET ROLE ${role}`);

const number = async (query: string) => Number((await sql(`SELECT (${query}) AS n`))[0]?.["n"]);
const rejections = () => number("SELECT count(*) FROM edge_kv_items, jsonb_each(rejections)");
const version = () => number("SELECT version FROM edge_kv_items");

describe("rejected writes", () => {
  let write: ReturnType<typeof startIsolate>["write"];
  beforeEach(async () => {
    ({ write } = startIsolate());
    await write("first");
    await write("lost1", ABSENT);
  });

  it("have their own limit, and leave room for valid writes", async () => {
    await sql(`UPDATE edge_kv_items SET rejections = (SELECT jsonb_object_agg('lost' || n, rejections -> 'lost1')
      FROM generate_series(1, ${UNEXPIRED_REJECTIONS_MAX - 1}) n)`);
    await expireIn("rejections", 600_000);
    expect(await write("last", ABSENT)).toMatchObject({ kind: "refused" });
    await expect(write("more", ABSENT)).rejects.toMatchObject({ storeCode: TOO_MANY_OPS });
    expect(await write("valid")).toMatchObject({ kind: "written" });
    expect(await write("lost1", ABSENT)).toMatchObject(REPLAYED_REJECTION);
    await expireIn("rejections", -1);
    await write("more", ABSENT);
    expect(await rejections()).toBe(128);
  });

  it("stay rejected once their condition holds", async () => {
    await sql("UPDATE edge_kv_items SET value = NULL, deleted_at = now()");
    await expireIn("rejections", -30_000);
    expect(await write("lost1", ABSENT)).toMatchObject(REPLAYED_REJECTION);
    const expiry = await number("SELECT rejections -> 'lost1' ->> 'u' FROM edge_kv_items");
    expect(expiry).toBeGreaterThan(Date.now() - 30_000);
  });

  it("are replayed even if an outdated record has the same ID", async () => {
    await expireIn("ops", -60_001);
    await write("first", ABSENT);
    expect(await write("first", ABSENT)).toMatchObject(REPLAYED_REJECTION);
  });

  it("never evict an applied write", async () => {
    await writeInSql("race", { count: 130, onlyIf: "absent", using: "v5" });
    await expireIn("ops", -2_000);
    await expireIn("rejections", -1);
    expect(await writeInSql("other", { using: "v5" })).toEqual([
      { kind: "written", replayed: "f" },
    ]);
    expect(await write("first")).toMatchObject({ kind: "written", isReplayed: true });
    expect(await write("race1", ABSENT)).toMatchObject(REPLAYED_REJECTION);
  });

  it("are dropped by an applied write once none can be retried", async () => {
    await expireIn("rejections", -60_001);
    await write("later");
    expect(await rejections()).toBe(0);
  });

  it("keep their item from being purged", async () => {
    await expireIn("ops", -60_001);
    expect(await purgeItem(postgres, ITEM, newAttempt())).toBeNull();
  });
});

describe("the database of 0.6.0", () => {
  beforeEach(async () => {
    await sql(schemaOf060);
    await writeInSql("won");
  });

  it("keeps its records and sequence, and its rejections no longer block writes", async () => {
    await writeInSql("lost", { count: UNEXPIRED_WRITES_MAX - 1, onlyIf: "absent" });
    await expireIn("ops", 600_000);
    const { write } = startIsolate();
    expect(await write("valid")).toMatchObject({ kind: "written", isCreated: false });
    expect(await write("won1")).toMatchObject({ version: "1", isReplayed: true });
    expect(await write("lost1", ABSENT)).toMatchObject(REPLAYED_REJECTION);
  });

  it("serves a role that cannot migrate it, and is migrated once that is possible", async () => {
    const warn = spyOnLog("warn");
    await run(`CREATE ROLE worker; GRANT USAGE ON SCHEMA public TO worker;
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO worker;
      GRANT USAGE ON edge_kv_items_version TO worker; SET ROLE worker`);
    const { write, query, time, onLost } = startIsolate();
    expect(await Promise.all([write("a"), write("b", ABSENT)])).toMatchObject([
      { kind: "written" },
      { kind: "refused" },
    ]);
    expect(String(warn.mock.calls)).toMatch(/could not apply schema\.sql.*42501/);
    query.mockClear();
    expect(await write("a")).toMatchObject({ isReplayed: true });
    expect(query).toHaveBeenCalledOnce();

    await sql("RESET ROLE");
    time.nowMs += WRITE_FALLBACK_MS;
    await write("c", ABSENT);
    expect(await rejections()).toBe(1);
    expect(onLost).not.toHaveBeenCalled();
  });

  it("no longer uses its own write function once the owner has migrated it", async () => {
    spyOnLog("warn");
    await run(`CREATE ROLE worker; GRANT USAGE ON SCHEMA public TO worker;
      GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO worker;
      GRANT USAGE ON edge_kv_items_version TO worker; SET ROLE worker`);
    const { write, time } = startIsolate();
    await write("a");
    await sql("RESET ROLE");
    await startIsolate().write("lost", ABSENT);
    await run("UPDATE edge_kv_items SET value = NULL, deleted_at = now(); SET ROLE worker");
    time.nowMs += WRITE_FALLBACK_MS / 2;
    expect(await write("lost", ABSENT)).toMatchObject(REPLAYED_REJECTION);
  });

  it("can be purged without a migration", async () => {
    expect(await purgeItem(postgres, ITEM, newAttempt())).toBeNull();
    await expireIn("ops", -60_001);
    expect(await purgeItem(postgres, ITEM, newAttempt())).toMatchObject({ kind: "deleted" });
  });

  it("is migrated in place when another schema comes first in the search path", async () => {
    await sql("SET search_path = other, public");
    expect(await startIsolate().write("a")).toMatchObject({ isCreated: false });
  });
});

describe("a dropped sequence", () => {
  it.each([
    ["edge_kv_items", schema],
    ["items", EARLIER_SCHEMA],
  ])(
    "of %s restarts above the versions of deleted rows, without an alert",
    async (table, tables) => {
      await sql(tables);
      const { write, onLost, time } = startIsolate();
      await write("a");
      time.nowMs += 60_000;
      await run(`DELETE FROM ${table}; DROP SEQUENCE ${table}_version`);
      const nowMicros = Date.now() * 1_000;
      await write("b");
      expect(await number(`SELECT version FROM ${table}`)).toBeGreaterThanOrEqual(nowMicros);
      expect(onLost).not.toHaveBeenCalled();
    },
  );

  it("restarts above a stored version that is ahead of the clock", async () => {
    await startIsolate().write("a");
    await run("UPDATE edge_kv_items SET version = 9e15; DROP SEQUENCE edge_kv_items_version");
    await startIsolate().write("b");
    expect(await version()).toBe(9e15 + 1);
  });

  it("that a schema tool recreates repeats no version, even of a deleted row or in SQL", async () => {
    const { write } = startIsolate();
    const restart = () => sql("ALTER SEQUENCE edge_kv_items_version RESTART");
    const versions: number[] = [];
    for (const step of [
      () => write("a"),
      () => write("b"),
      () => sql("UPDATE edge_kv_items SET value = '2'"),
      () => sql("DELETE FROM edge_kv_items").then(() => write("c")),
    ]) {
      await step();
      versions.push(await version());
      await restart();
    }
    expect(versions).toEqual([...new Set(versions)].sort((a, b) => a - b));
  });
});

describe("the database of 0.16.0", () => {
  beforeEach(async () => {
    await sql(schemaOf0160);
    await writeInSql("old", { using: "v4" });
  });

  it("keeps its records, and its versions keep rising", async () => {
    const { write } = startIsolate();
    expect(await write("old1")).toMatchObject({ version: "1", isReplayed: true });
    expect(await write("a", { kind: "version", version: "1" })).toMatchObject({ kind: "written" });
    expect(await version()).toBeGreaterThan(1e15);
    await expect(writeInSql("older", { using: "v4" })).rejects.toMatchObject({
      storeCode: "42883",
    });
  });

  it("serves a role that does not own it, before and after the owner migrates it", async () => {
    spyOnLog("warn");
    await becomeNewRole("worker");
    const { write, query, time } = startIsolate();
    expect(await write("a")).toMatchObject({ version: "2" });
    query.mockClear();
    await write("b");
    expect(query).toHaveBeenCalledOnce();
    await sql("RESET ROLE");
    await sql(schema);
    await sql("SET ROLE worker");
    time.nowMs += WRITE_FALLBACK_MS;
    await write("c");
    expect(await version()).toBeGreaterThan(1e15);
  });
});

describe("the items table", () => {
  beforeEach(() => sql(schema));

  it.each([
    ["''", 2],
    ["''", 5],
    ["other", 6],
  ])(
    "is neither lost nor recreated when the search path is %s for %i statements",
    async (path, count) => {
      let spoiled = 0;
      const { write, onLost } = startIsolate(() =>
        sql(`SET search_path = ${spoiled-- > 0 ? path : "DEFAULT"}`),
      );
      await write("a");
      spoiled = count;
      expect(await write("b")).toMatchObject({ isCreated: false });
      spoiled = Number.POSITIVE_INFINITY;
      await expect(write("c")).rejects.toMatchObject({ outcome: "not_applied" });
      spoiled = 0;
      expect(await write("c")).toMatchObject({ isCreated: false });
      expect(onLost).not.toHaveBeenCalled();
    },
  );

  it.each([
    [0, "DROP TABLE edge_kv_items_outbox"],
    [0, "DROP FUNCTION edge_kv_items_write_v5"],
    [1, "DROP TABLE edge_kv_items; CREATE TABLE items (id int)"],
    [1, "CREATE TABLE other.edge_kv_items (LIKE edge_kv_items); DROP TABLE edge_kv_items"],
  ])("raises %i alerts after %s", async (alerts, statements) => {
    const { write, onLost } = startIsolate();
    await write("a");
    await run(statements);
    await Promise.all([write("b"), write("c")]);
    expect(onLost).toHaveBeenCalledTimes(alerts);
  });
});

describe("row-level security", () => {
  const DENIED = { storeCode: "42501" };
  const securedTables = () =>
    sql(`SELECT relname, relrowsecurity, polname, pg_get_expr(polqual, polrelid)
      FROM pg_class c LEFT JOIN pg_policy ON polrelid = c.oid
      WHERE relrowsecurity OR polname IS NOT NULL ORDER BY relname`);

  it.each(["authenticated", "anonymous"])("keeps the role %s out of new tables", async (role) => {
    await startIsolate().write("a");
    const written = await version();
    await becomeNewRole(role);
    for (const table of ["edge_kv_items", "edge_kv_items_outbox"]) {
      expect(await sql(`SELECT id FROM ${table}`)).toEqual([]);
      await run(`UPDATE ${table} SET version = 9; DELETE FROM ${table}`);
    }
    await expect(startIsolate().write("b")).rejects.toMatchObject(DENIED);
    await expect(writeInSql("c", { using: "v5" })).rejects.toMatchObject(DENIED);
    await sql("RESET ROLE");
    expect(await version()).toBe(written);
    expect(await number("SELECT version FROM edge_kv_items_outbox")).toBe(written);
  });

  it("admits a Worker that does not own the tables, even as a member of authenticated", async () => {
    await startIsolate().write("a");
    await becomeNewRole("worker");
    await run("RESET ROLE; CREATE ROLE authenticated ROLE worker; SET ROLE worker");
    expect(await startIsolate().write("b")).toMatchObject({ isCreated: false });
    expect(await loadItem(postgres, ITEM, 30_000)).toMatchObject({ value: "1" });
    const listing = { ...ITEM, prefix: "st", after: "", limit: 10, ids: "" };
    expect((await listItems(postgres, listing, 30_000)).items).toMatchObject([{ id: "stock" }]);
    await expireIn("ops", -60_001);
    await purgeItem(postgres, ITEM, newAttempt());
    expect(await startIsolate().write("c")).toMatchObject({ isCreated: true });
  });

  it("stays when 0.7.0 applies its schema, whose write function works under it", async () => {
    await startIsolate().write("a");
    await sql(schemaOf070);
    expect(await securedTables()).toMatchObject([{ relrowsecurity: "t" }, { relrowsecurity: "t" }]);
    await becomeNewRole("worker");
    expect(await startIsolate().write("b")).toMatchObject({ isCreated: false });
  });

  it.each([
    ["edge_kv_items", schemaOf070],
    ["items", EARLIER_SCHEMA],
  ])("is added to an existing table %s by the first write", async (table, tables) => {
    await sql(tables);
    await startIsolate().write("a");
    const secured = { relrowsecurity: "t", polname: "edge_kv_no_data_api" };
    expect(await securedTables()).toMatchObject([
      { relname: table, ...secured },
      { relname: `${table}_outbox`, ...secured },
    ]);
  });

  const OWN_POLICY = "CREATE POLICY own ON edge_kv_items USING (tenant = current_user)";
  const ENABLE = "ALTER TABLE edge_kv_items ENABLE ROW LEVEL SECURITY";
  it.each([OWN_POLICY, ENABLE, `${OWN_POLICY}; ${ENABLE}`])(
    "leaves a table alone after the app's %s",
    async (statements) => {
      await sql(schemaOf070);
      await run(statements);
      const before = await securedTables();
      await startIsolate().write("a");
      expect(await securedTables()).toMatchObject([...before, { relname: "edge_kv_items_outbox" }]);
    },
  );
});

it("a write never scans the table, even with a plan that was made while it was small", async () => {
  const writeItems = (
    name: string,
  ) => `PERFORM edge_kv_items_write_v5('test', 'app', '${name}' || n, '1', 'op',
    'hash', 'nonce', ${NOW_MS} + 13000, 'any', NULL) FROM generate_series(1, 20) n`;
  const scans = "pg_stat_get_xact_numscans('edge_kv_items'::regclass)";
  await sql(schema);
  await run(`${writeItems("early")}; ANALYZE edge_kv_items`);
  // The counter is exact only within one transaction.
  await run(`CREATE TABLE measured AS SELECT ${scans} AS scans; ${writeItems("late")};
    UPDATE measured SET scans = ${scans} - scans`);
  expect(await number("SELECT count(value) FROM edge_kv_items")).toBe(40);
  expect(await number("SELECT scans FROM measured")).toBe(0);
});
