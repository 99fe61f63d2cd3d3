import { describe, it } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { countPending } from "../outbox.ts";
import type { ItemRef } from "../redis/keys.ts";
import { createFixture } from "./fixture.ts";

const stores = useTestStores("redis", "postgres");

const { isolate, written } = createFixture("abandoned", () => stores);

/** Leaves tombstones and outbox rows that are an hour old. */
async function leave({ instance }: ItemRef, count: number): Promise<void> {
  const { postgres } = isolate().stores(60_000);
  const old = "clock_timestamp() - interval '1 hour'";
  await postgres.query(
    `INSERT INTO edge_kv_items (instance, tenant, id, version, deleted_at, updated_at)
     SELECT $1, 'test', 'gone-' || n, n, ${old}, ${old} FROM generate_series(1, $2::int) n`,
    [instance, count],
  );
  await postgres.query(
    `INSERT INTO edge_kv_items_outbox SELECT $1, 'test', 'gone-' || n, n, ${old} FROM generate_series(1, $2::int) n`,
    [instance, count],
  );
}

async function left({ instance }: ItemRef) {
  const { postgres } = isolate().stores();
  const [row] = await postgres.query(
    "SELECT count(*) AS n FROM edge_kv_items WHERE instance = $1 AND deleted_at IS NOT NULL",
    [instance],
  );
  return { tombstones: Number(row?.["n"]), pending: await countPending(postgres, instance) };
}

describe("requests", () => {
  it("settle abandoned outbox rows in batches", async ({ expect }) => {
    const { item, service } = await written("by-requests");
    await leave(item, 450);
    await service.put(item, "1");
    await service.settled();
    expect(await left(item)).toEqual({ tombstones: 0, pending: 0 });
    expect(service.failures).toEqual([]);
  });
});
