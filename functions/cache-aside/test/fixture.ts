import type { PostgresPort } from "../../../shared/postgres/port.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { UNEXPIRED_WRITES_MAX } from "../postgres/items.ts";
import type { BatchItemResult } from "../read-many.ts";
import { GRANT_TTL_MS, LEASE_MS } from "../redis/cache.ts";
import type { ItemRef } from "../redis/keys.ts";
import { itemsOf } from "./names.ts";
import { createService, type Service, type ServiceOptions } from "./service.ts";

/** The addresses and request counters of the stores that a test has started. */
interface CountingStores {
  readonly redis: {
    readonly url: string;
    readonly token: string;
    readonly http: { counters(): Readonly<Record<string, { readonly requests: number }>> };
  };
  readonly postgres: {
    readonly databaseUrl: string;
    readonly http: { counters(): { readonly requests: number } };
  };
}

export interface PreparedItem {
  readonly item: ItemRef;
  /** The isolate that prepared the item. */
  readonly service: Service;
}

/**
 * Prepares items in known states, and counts requests to the stores. `stores` is called lazily, once the stores are
 * running.
 */
export function createFixture(name: string, stores: () => CountingStores) {
  const named = itemsOf(name);

  /** Starts a new isolate, so that it knows nothing of another test's outage. */
  const isolate = (options?: ServiceOptions) => {
    const { redis, postgres } = stores();
    return createService({ redis, databaseUrl: postgres.databaseUrl }, options);
  };

  const written = async (
    id: string,
    value = '"v"',
    options?: ServiceOptions,
  ): Promise<PreparedItem> => {
    const item = named(id);
    const service = isolate(options);
    await service.put(item, value);
    await service.settled();
    return { item, service };
  };

  const cached = async (id: string, options?: ServiceOptions): Promise<PreparedItem> => {
    const { item, service } = await written(id, '"v"', options);
    await service.read(item);
    await service.settled();
    return { item, service };
  };

  const requests = () => {
    const { redis, postgres } = stores();
    return {
      redis: redis.http.counters()["main"]?.requests ?? 0,
      postgres: postgres.http.counters().requests,
    };
  };

  /** Counts the requests to the stores during `work`, both without and with the work after its response. */
  const asked = async (service: Service, work: () => Promise<unknown>) => {
    const before = requests();
    await work();
    const atReply = requests();
    await service.settled();
    const atRest = requests();
    const since = (now: typeof before) => ({
      redis: now.redis - before.redis,
      postgres: now.postgres - before.postgres,
    });
    return { inReply: since(atReply), inAll: since(atRest) };
  };

  return { named, isolate, written, cached, asked };
}

/**
 * A Redis port for many concurrent reads. Reads do not time out while this process sends the others, and a grant keeps
 * them waiting however slow the machine is.
 */
export function withLongTimeouts(direct: RedisPort): RedisPort {
  return {
    command: direct.command,
    script: (script, keys, args) =>
      direct.script(
        script,
        keys,
        args.map((arg) => (arg === LEASE_MS ? GRANT_TTL_MS : arg)),
      ),
  };
}

/** Fills the item's list of unexpired write records. */
export async function fillOperationRecords(postgres: PostgresPort, item: ItemRef): Promise<void> {
  const op = "jsonb_build_object('u', $4::bigint, 'b', '', 'k', 'written', 'v', 1, 'c', false)";
  await postgres.query(
    `UPDATE edge_kv_items SET ops = (SELECT jsonb_object_agg('op ' || n, ${op}) FROM generate_series(1, $5::int) n)
     WHERE instance = $1 AND tenant = $2 AND id = $3`,
    [item.instance, item.tenant, item.id, Date.now() + 60_000, UNEXPIRED_WRITES_MAX],
  );
}

/** The source and the value of a read, such as `hit "v"`, or why there is no value. */
export function formatRead(found: BatchItemResult | undefined): string {
  if (found === undefined) return "nothing";

  return found.kind === "item" ? `${found.source} ${found.entry.value}` : found.kind;
}
