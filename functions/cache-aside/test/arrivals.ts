import type { Precondition } from "../../../shared/protocols/records/write-types.ts";
import { buildOp } from "../../http/request/idempotency-key.ts";
import { type ItemWriteResult, loadItem, writeItem } from "../postgres/items.ts";
import type { ItemRef } from "../redis/keys.ts";
import { type Addresses, createService } from "./service.ts";

const TIMEOUT_MS = 10_000;

interface Copy {
  readonly value?: string | null;
  /** The idempotency key, or null if there is none. */
  readonly key?: string | null;
  /** Copies with the same nonce belong to the same request. */
  readonly nonce?: string;
  readonly condition?: Precondition;
  readonly expiresInMs?: number;
}

/** Sends copies of writes directly to Postgres, in any order, and reads what Postgres stores. */
export function createArrivals(addresses: Addresses) {
  const stores = createService(addresses).stores(120_000);
  const { postgres } = stores;

  /** Delivers one copy of a write. Copies with the same key belong to the same write. */
  function arrive(
    item: ItemRef,
    {
      value = "1",
      key = crypto.randomUUID(),
      nonce = crypto.randomUUID(),
      condition,
      expiresInMs = 5_000,
    }: Copy,
  ): Promise<ItemWriteResult> {
    const method = value === null ? "DELETE" : "PUT";
    const op = buildOp(
      { method, idempotencyKey: key ?? undefined, body: value ?? "" },
      () => nonce,
    );
    const write = { item, value, op, condition: condition ?? ({ kind: "none" } as const) };
    return writeItem(postgres, write, {
      timeoutMs: TIMEOUT_MS,
      expiresAtMs: Date.now() + expiresInMs,
    });
  }

  async function written(item: ItemRef, copy: Copy = {}) {
    const reply = await arrive(item, copy);
    if (reply.kind !== "written") throw new Error(reply.kind);
    return reply;
  }

  const storedValue = async (item: ItemRef) =>
    (await loadItem(postgres, item, TIMEOUT_MS))?.value ?? null;

  /** Ages each of the item's write records by `ms`. */
  async function setBack(item: ItemRef, ms: number): Promise<void> {
    const age = (column: string) => `${column} = (
      SELECT coalesce(jsonb_object_agg(key, jsonb_set(value, '{u}', to_jsonb((value ->> 'u')::bigint - $3))), '{}')
      FROM jsonb_each(${column}))`;
    await postgres.query(
      `UPDATE edge_kv_items SET ${age("ops")}, ${age("rejections")} WHERE instance = $1 AND id = $2`,
      [item.instance, item.id, ms],
    );
  }

  /** Counts the item's write records. */
  async function opsOf(item: ItemRef): Promise<number> {
    const [row] = await postgres.query(
      "SELECT (SELECT count(*) FROM jsonb_object_keys(ops || rejections)) AS ops FROM edge_kv_items WHERE instance = $1 AND id = $2",
      [item.instance, item.id],
    );
    return Number(row?.["ops"]);
  }

  return { stores, postgres, arrive, written, storedValue, setBack, opsOf };
}
