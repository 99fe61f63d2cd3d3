/**
 * @module
 * JSON values under keys: one object for the four key-value patterns and the items of cache-aside.
 */

import { pause } from "../abortable.ts";
import type { CallOptions } from "../call-types.ts";
import { PAUSE_MS, UPDATES_MAX } from "../limits.ts";
import { random } from "../platform.ts";
import { parsed } from "../response.ts";
import { isRaw } from "../routes.ts";
import type { HeldLock } from "../with-lock.ts";
import { type Ask, dataOf } from "./object-of.ts";

export interface Values<Options = KeyOptions, ReadOptions = object> {
  /** The value, or null if there is none. A value that is no JSON is returned as text. */
  get<Value = unknown>(key: string, options?: ReadOptions & CallOptions): Promise<Value | null>;
  /** The value with its version, or null if there is none. */
  entry<Value = unknown>(
    key: string,
    options?: ReadOptions & CallOptions,
  ): Promise<Entry<Value> | null>;
  /** Stores the value as JSON. If a condition does not hold, it throws `precondition_failed`. */
  set(key: string, value: unknown, options?: Options & SetOptions): Promise<{ version: string }>;
  /** Stores and returns what `change` makes of the value. If somebody else was faster, `change` is called again. After the outcome `unknown`, read the key: do not repeat the call. */
  update<Value>(
    key: string,
    change: (value: Value | null) => Value | Promise<Value>,
    options?: Options & CallOptions,
  ): Promise<Value>;
  /** Succeeds also when there is no value. */
  delete(key: string, options?: Omit<Options, "ttlMs"> & WriteOptions): Promise<void>;
}

export interface Entry<Value> {
  value: Value;
  version: string;
}

export interface KeyOptions {
  /** The key is gone after this time. Each write decides anew. Default: never. */
  readonly ttlMs?: number | undefined;
  /** What `lock` gave to your work. If a later holder of the lock has written the key, the write throws `stale_fence`. */
  readonly held?: Omit<HeldLock, "lock"> | undefined;
}

export interface ReplicaOptions {
  /** `replica` and `any` spare the primary, and may return an older value. Default: `primary`. */
  readonly read?: "primary" | "replica" | "any" | undefined;
}

export interface WriteOptions extends CallOptions {
  /** Only if the stored value has this version. */
  readonly ifVersion?: string | undefined;
  /** Names the write, so that a repeat within a minute counts once. Default: a new one. */
  readonly idempotencyKey?: string | undefined;
}

export interface SetOptions extends WriteOptions {
  /** Only if there is no value. */
  readonly ifAbsent?: boolean | undefined;
}

/** The header `Kv-Fence`. A `held` without `proof`, such as a bare number, gives an invalid one: the write must not go unfenced. */
export function fenceOf({ held }: Pick<KeyOptions, "held"> = {}): string | undefined {
  return held ? `${held.proof}` : undefined;
}

type AnyOptions = KeyOptions & SetOptions & ReplicaOptions;

/**
 * @param place the path of a key, which ends with `{key}` or `{id}`
 * @param reading the defaults of reads
 */
export function valuesOf(
  ask: Ask,
  place: string,
  store?: string,
  reading?: ReplicaOptions,
): Values<KeyOptions, ReplicaOptions> {
  const isBytes = isRaw(`GET ${place}`);
  const call = (method: string, key: string, options: AnyOptions = {}, body?: unknown) => {
    const { ttlMs, read, ifVersion, ifAbsent } = options;
    const headers = {
      "Content-Type": "application/json",
      "If-Match": ifVersion === undefined ? undefined : `"${ifVersion}"`,
      "If-None-Match": ifAbsent ? "*" : undefined,
      "Kv-Fence": fenceOf(options),
    };
    const path = { store, key, id: key };
    return ask(`${method} ${place}`, { ...options, path, query: { ttlMs, read }, headers, body });
  };
  const entry = async (
    key: string,
    { deadlineMs, signal, read = reading?.read }: AnyOptions = {},
  ) => {
    const answer = await call("GET", key, { deadlineMs, signal, read });
    const data = dataOf(answer, "not_found");
    if (answer.error) return null;
    const text = isBytes ? await (data as Response).text() : "";
    // An edge that compresses a reply puts `W/` before the quotes. Without a version, the service refuses a condition.
    const version = answer.response?.headers.get("ETag")?.split('"')[1] ?? "";
    return { value: isBytes ? parsed(text, text) : data, version };
  };
  const set = async (key: string, value: unknown = null, options?: AnyOptions) =>
    dataOf(await call("PUT", key, options, isBytes ? JSON.stringify(value) : value));
  const update = async (key: string, change: (value: unknown) => unknown, options?: AnyOptions) => {
    for (let attempt = 1; ; attempt += 1) {
      const found = await entry(key, options);
      const value = await change(found?.value ?? null);
      try {
        await set(key, value, { ...options, ifVersion: found?.version, ifAbsent: !found });
        return value;
      } catch (error) {
        // After `unknown`, the faster write may be this one.
        const { status, outcome } = Object(error);
        if (status !== 412 || outcome === "unknown" || attempt >= UPDATES_MAX) throw error;
      }
      await pause(random() * PAUSE_MS * attempt, options?.signal);
    }
  };
  return {
    get: async (key: string, options?: AnyOptions) => (await entry(key, options))?.value ?? null,
    entry,
    set,
    update,
    delete: async (key: string, options?: AnyOptions) => dataOf(await call("DELETE", key, options)),
  } as Values<KeyOptions, ReplicaOptions>;
}
