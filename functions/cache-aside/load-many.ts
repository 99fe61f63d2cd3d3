/**
 * @module
 * Loads many items with one query, and caches them.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { loadItems } from "./postgres/items.ts";
import {
  LOAD_RESERVE_MS,
  type LoadedEntry,
  type ReadContext,
  type ReadStores,
  toLoadedEntry,
} from "./read.ts";
import { fillItems, type ItemFill, type ItemGrant } from "./redis/cache-batch.ts";
import type { ItemRef } from "./redis/keys.ts";

/** Loaded items by id. */
export type LoadedItems = ReadonlyMap<string, LoadedEntry>;

/** Loads items of one tenant from Postgres, without retrying. */
export async function loadAll(
  context: Pick<
    ReadContext,
    "postgres" | "clock" | "random" | "count" | "outboxScheduler" | "afterReply" | "attempts"
  >,
  items: readonly ItemRef[],
  timeoutMs: number,
): Promise<LoadedItems> {
  const { postgres, clock, count, outboxScheduler } = context;
  const loadedAtMs = clock();
  count("databaseQueries");
  const stored = await loadItems(postgres, items, timeoutMs);
  const due = items.find(({ id }) => stored.get(id)?.hasAbandonedRows);
  if (due !== undefined) outboxScheduler?.schedule(context, due.instance);
  return new Map(
    items.map(({ id }) => [id, toLoadedEntry(context, stored.get(id) ?? null, loadedAtMs)]),
  );
}

/**
 * Retries if Postgres is unreachable. Gives up shortly before the deadline, so that the response can still include the
 * other items.
 */
export function loadAllWithRetries(
  context: ReadContext,
  items: readonly ItemRef[],
): Promise<LoadedItems> {
  const { attempts } = context;
  const { expiresAtMs } = attempts.deadline;
  const remainingMs = () => Math.max(0, attempts.deadline.remainingMs() - LOAD_RESERVE_MS);
  const deadline = { expiresAtMs: expiresAtMs - LOAD_RESERVE_MS, remainingMs };
  return attemptRead({ ...attempts, deadline }, () => loadAll(context, items, remainingMs()));
}

/**
 * Maximum total length of the values in one fill request, unless a single value is longer. Providers limit the request
 * size.
 */
const FILL_CHARACTERS_MAX = 2 * 1024 * 1024;

/** Caches the items that were loaded under these grants. Takes one request, or several if the values are large. */
export async function fillAll(
  { count }: Pick<ReadContext, "count">,
  { redis, attempts }: ReadStores,
  grants: readonly ItemGrant[],
  loaded: LoadedItems,
): Promise<void> {
  let [batch, characters]: [ItemFill[], number] = [[], 0];
  const send = async () => {
    const fills = batch;
    [batch, characters] = [[], 0];
    const filled = await attemptRead(attempts, () => fillItems(redis, fills));
    for (let n = 0; n < filled; n += 1) count("fills");
  };
  for (const grant of grants) {
    const found = loaded.get(grant.item.id);
    if (found === undefined) continue;
    const { length } = found.entry.value;
    if (batch.length > 0 && characters + length > FILL_CHARACTERS_MAX) await send();
    batch.push({ ...grant, ...found });
    characters += length;
  }
  if (batch.length > 0) await send();
}
