import { beforeAll } from "vitest";
import { directPostgres } from "../../../local/testing/direct-stores.ts";
import { useStarted } from "../../../local/testing/use-test-stores.ts";
import { describeWrites, firstWrite } from "../../../local/testing/write-contract.ts";
import { buildOp } from "../../http/request/idempotency-key.ts";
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
