import { beforeAll, describe, it } from "vitest";
import { directPostgres } from "../../../local/testing/stores/direct-stores.ts";
import { useDirectRedis, useStarted } from "../../../local/testing/stores/use-test-stores.ts";
import { describeWrites, firstWrite } from "../../../local/testing/write-contract.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { buildOp } from "../../http/request/idempotency-key.ts";
import type { ItemWrite } from "../postgres/items.ts";
import schema from "../postgres/schema.sql";
import { write } from "../write.ts";
import { itemsOf } from "./names.ts";

const postgres = useStarted(directPostgres, (started) => started.close());
const named = itemsOf("writes");

/** A full disk cannot be simulated in Postgres, so this trigger raises the same error. */
const DISK_FULL = `CREATE FUNCTION disk_full() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$`;
const FILL = "CREATE TRIGGER is_full BEFORE INSERT ON edge_kv_items EXECUTE FUNCTION disk_full()";
const FREE = "DROP TRIGGER IF EXISTS is_full ON edge_kv_items";

beforeAll(async () => {
  await postgres.query(schema, []);
  await postgres.query(DISK_FULL, []);
});

describeWrites("a write of an item", {
  cost: { roundTrips: 2, requests: 2 },
  async open(link, redis) {
    const stores = { postgres: link.postgres(postgres), redis: link.redis(redis) };
    const next = async () => {
      const item = named(crypto.randomUUID());
      return firstWrite({
        async put(deadlineMs) {
          const op = buildOp({ method: "PUT", idempotencyKey: undefined, body: "1" }, () =>
            crypto.randomUUID(),
          );
          const writing = { ...stores, attempts: link.attempts(deadlineMs), afterReply: () => {} };
          const change = { item, value: "1", op, condition: { kind: "none" } } as const;
          const written = await write(writing, change, "strict");
          return written.kind === "invalidation_pending" ? "applied" : written;
        },
        async version() {
          const query =
            "SELECT version FROM edge_kv_items WHERE instance = $1 AND tenant = $2 AND id = $3 AND value IS NOT NULL";
          const [row] = await postgres.query(query, [item.instance, item.tenant, item.id]);
          return row?.["version"] ?? null;
        },
      });
    };
    return { next, setFull: (isFull) => postgres.query(isFull ? FILL : FREE, []) };
  },
});

describe("on a full database", () => {
  const redis = useDirectRedis();
  const FILL_ROWS = FILL.replace("INSERT", "INSERT OR UPDATE");

  it("only an unconditional delete purges an item that is too old to be retried", async ({
    expect,
    onTestFinished,
  }) => {
    const item = named(crypto.randomUUID());
    const where = "WHERE instance = $1 AND tenant = $2 AND id = $3";
    const query = (sql: string) =>
      postgres.query(`${sql} ${where}`, [item.instance, item.tenant, item.id]);
    const send = (value: string | null, condition: ItemWrite["condition"] = { kind: "none" }) => {
      const op = { id: crypto.randomUUID(), body: "", nonce: "" };
      const attempts = {
        deadline: deadlineAfter(Date.now, 10_000),
        clock: Date.now,
        random: Math.random,
        sleep,
      };
      const context = { postgres, redis, attempts, afterReply: () => {} };
      return write(context, { item, value, op, condition }, "async");
    };
    await send("1");
    await postgres.query(FILL_ROWS, []);
    onTestFinished(async () => void (await postgres.query(FREE, [])));
    const full = { storeCode: "53100" };
    await expect(send(null)).rejects.toMatchObject(full);

    await postgres.query(FREE, []);
    await query("UPDATE edge_kv_items SET ops = '{}'");
    await postgres.query(FILL_ROWS, []);
    await expect(send("2")).rejects.toMatchObject(full);
    await expect(send(null, { kind: "version", version: "0" })).rejects.toMatchObject(full);
    expect(await query("SELECT value FROM edge_kv_items")).toEqual([{ value: "1" }]);
    expect(await send(null)).toMatchObject({ kind: "deleted" });
    expect(await query("SELECT value FROM edge_kv_items")).toEqual([]);
  });
});
