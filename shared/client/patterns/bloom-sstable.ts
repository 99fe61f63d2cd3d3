/**
 * @module
 * `kv.store`: keys in a Durable Object. The methods for single keys are in `key-value.ts`.
 */
import type { Service } from "../call.ts";
import type { CallOptions } from "../call-types.ts";
import { dispatcher, invoker } from "../methods/invoke.ts";
import { isEmptyList, mapList, roundDurations } from "../methods/options.ts";
import { fenceOf, type KeyOptions, type SetOptions, type Values, valuesOf } from "./key-value.ts";

export interface BloomSstableApi {
  /**
   * Returns a key-value store that lives in one Durable Object and needs no Redis. Its first write creates it.
   *
   * @example
   * const profiles = kv.store("profiles");
   * await profiles.set(user.id, { theme: "dark" });
   */
  store(store: string): Store;
}

export interface Store extends Values {
  /**
   * Writes and deletes up to 1,000 keys atomically. Throws `precondition_failed` if a condition does not hold. An empty batch
   * does nothing, and its `version` is empty.
   *
   * @example
   * await stock.batch([{ put: { key: "shop", value: 3, ifAbsent: true } }, { delete: { key: "van" } }]);
   */
  batch(
    operations: readonly BatchOperation[],
    options?: BatchOptions,
  ): Promise<{ version: string }>;
}

export type BatchOperation = { put: BatchPut } | { delete: BatchKey };

export interface BatchPut extends BatchKey, Pick<KeyOptions, "ttlMs"> {
  readonly value: unknown;
}

export interface BatchKey extends Pick<SetOptions, "ifVersion" | "ifAbsent"> {
  readonly key: string;
}

export interface BatchOptions extends CallOptions, Pick<KeyOptions, "held"> {
  /** Identifies the batch, so that retries within a day are applied once. Default: a new key for each call. */
  readonly idempotencyKey?: string | undefined;
}

export function bloomSstableApi(service: Service): BloomSstableApi {
  return { store: (store) => storeOf(service, store) };
}

const STORE = "/bloom-sstable/stores/{store}";

function storeOf(service: Service, store: string): Store {
  const path = { store };
  const dispatch = dispatcher(service);
  const invoke = invoker(dispatch);
  return {
    ...valuesOf(dispatch, `${STORE}/keys/{key}`, { store }),

    async batch(operations, options) {
      if (isEmptyList(operations)) return { version: "" };
      const headers = { "Kv-Fence": fenceOf(options) };
      const body = { operations: mapList(operations, roundTtl) };
      return await invoke(`POST ${STORE}/batch`, { ...options, path, headers, body });
    },
  };
}

function roundTtl(operation: BatchOperation): BatchOperation {
  const { put } = Object(operation);
  return put ? { ...operation, put: roundDurations(put) } : operation;
}
