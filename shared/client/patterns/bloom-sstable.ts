/**
 * @module
 * `kv.store`: keys in a Durable Object. The methods for single keys are in `key-value.ts`.
 */
import { jsonValue } from "../../kernel/json/opaque-values.ts";
import type { Service } from "../call.ts";
import type { CallOptions } from "../call-types.ts";
import type { JsonOf } from "../json-of.ts";
import { dispatcher, invoker } from "../methods/invoke.ts";
import { isEmptyList, mapList, roundDurations, splitOptions } from "../methods/options.ts";
import type { Pages } from "../methods/pages.ts";
import { checkOptions } from "../methods/unknown-options.ts";
import {
  fenceOf,
  type KeyOptions,
  type SetOptions,
  type Values,
  valuesOf,
  type WriteOptions,
} from "./key-value.ts";
import type { ListEntry, ListOptions, ListPage } from "./many-keys.ts";

export interface BloomSstableApi {
  /**
   * Returns a key-value store that lives in one Durable Object and needs no Redis. Its first write creates it. `Stored` is
   * the type of its values, and is not checked at run time.
   *
   * @example
   * const profiles = kv.store<Profile>("profiles");
   * await profiles.set(user.id, { theme: "dark" });
   */
  store<Stored = unknown>(store: string): Store<Stored>;
}

export interface Store<Stored = unknown> extends Values<KeyOptions, object, Stored> {
  /**
   * Lists keys with their values, sorted by their UTF-8 bytes. `await` it for one page, or use `for await` for all entries.
   *
   * @example
   * const { items, cursor } = await chats.list({ prefix: `${userId}:`, reverse: true, limit: 20 });
   */
  list<Value extends JsonOf<Stored> = JsonOf<Stored>>(
    options?: RangeOptions,
  ): Pages<ListPage<Value>, ListEntry<Value>>;
  /**
   * Atomically adds to the number under a key, and returns the result. A missing or expired key counts as 0. Throws
   * `not_a_number` if the key holds something else.
   *
   * @example
   * const attempts = await kv.store("logins").increment(address, { ttlMs: 60_000 });
   */
  increment(key: string, options?: IncrementOptions): Promise<number>;
  /**
   * Writes and deletes up to 1,000 keys atomically. Throws `precondition_failed` if a condition does not hold. An empty batch
   * does nothing, and its `version` is empty.
   *
   * @example
   * await stock.batch([{ put: { key: "shop", value: 3, ifAbsent: true } }, { delete: { key: "van" } }]);
   */
  batch(
    operations: readonly BatchOperation<Stored | JsonOf<Stored>>[],
    options?: BatchOptions,
  ): Promise<{ version: string }>;
}

export interface RangeOptions extends ListOptions {
  /** The lowest key to list (inclusive), also with `reverse`. */
  readonly start?: string | undefined;
  /** List only keys below this one (exclusive), also with `reverse`. */
  readonly end?: string | undefined;
  /** List in descending order. */
  readonly reverse?: boolean | undefined;
}

export interface IncrementOptions
  extends Pick<WriteOptions, "idempotencyKey" | keyof CallOptions>,
    Pick<KeyOptions, "held"> {
  /** The amount to add. A negative amount subtracts. Default: 1. */
  readonly by?: number | undefined;
  /** Sets the key's TTL unless it has one. Later increments do not extend it, so it makes a fixed window. Default: no TTL. */
  readonly ttlMs?: number | undefined;
}

export type BatchOperation<Value = unknown> = { put: BatchPut<Value> } | { delete: BatchKey };

export interface BatchPut<Value = unknown> extends BatchKey, Pick<KeyOptions, "ttlMs"> {
  readonly value: Value;
}

export interface BatchKey extends Pick<SetOptions, "ifVersion" | "ifAbsent"> {
  readonly key: string;
}

export interface BatchOptions extends CallOptions, Pick<KeyOptions, "held"> {
  /** Identifies the batch, so that retries within a day are applied once. Default: a new key for each call. */
  readonly idempotencyKey?: string | undefined;
}

export function bloomSstableApi(service: Service): BloomSstableApi {
  return { store: <Stored>(store: string) => storeOf(service, store) as Store<Stored> };
}

const STORE = "/bloom-sstable/stores/{store}";

function storeOf(service: Service, store: string): Store {
  const path = { store };
  const dispatch = dispatcher(service);
  const invoke = invoker(dispatch);
  return {
    ...valuesOf(service, `${STORE}/keys/{key}`, { store }),

    async increment(key, options) {
      checkOptions("increment", options, ["by", "ttlMs", "held", "idempotencyKey"]);
      const [call, { held, ...body }] = splitOptions(options);
      const headers = { "Kv-Fence": fenceOf({ held }) };
      const input = { ...call, path: { store, key }, headers, body };
      return (await invoke(`POST ${STORE}/keys/{key}/increment`, input)).value;
    },

    async batch(operations, options) {
      checkOptions("batch", options, ["held", "idempotencyKey"], " in each operation");
      if (isEmptyList(operations)) return { version: "" };
      const headers = { "Kv-Fence": fenceOf(options) };
      const body = { operations: mapList(operations, toWire) };
      const [call] = splitOptions(options);
      return await invoke(`POST ${STORE}/batch`, { ...call, path, headers, body });
    },
  };
}

function toWire(operation: BatchOperation): BatchOperation {
  const { put } = Object(operation);
  if (!put) return operation;
  checkOptions("put", put, ["key", "value", "ttlMs", "ifVersion", "ifAbsent"]);
  jsonValue("The value", put.value);
  return { ...operation, put: roundDurations(put) };
}
