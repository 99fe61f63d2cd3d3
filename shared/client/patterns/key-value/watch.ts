/**
 * @module
 * `watch`: follows the value of a key by long polling.
 */

import { tenantNote } from "../../../kernel/tenant-names.ts";
import type { Service } from "../../call/call.ts";
import type { ResponseLike } from "../../call/response.ts";
import { retryUntilResponse } from "../../call/retry-until-response.ts";
import { WATCH_PAUSE_MS, WATCH_WAIT_MS } from "../../limits.ts";
import { dispatcher } from "../../methods/invoke.ts";
import type { JsonOf } from "../../methods/json-of.ts";
import { pause } from "../../platform/abortable.ts";
import { JSON_OR_BYTES, type Read, readValue, type ValueOf } from "./value-codec.ts";

export interface Watching<Stored = unknown> {
  /**
   * Calls `listener` with the value, or `null`, and again after each change, until `signal` is aborted. The key must start with
   * `watched:`.
   *
   * After a change, 32 watchers read at a time, so the last of many can be seconds late. Beyond 1,000 watchers per tenant
   * and pattern, or while `StreamMonitor` is unavailable, they poll every few seconds.
   *
   * @example
   * await kv.ring.watch("watched:flags", (flags) => apply(flags), { signal });
   */
  watch<Value extends JsonOf<Stored> = ValueOf<Stored>>(
    key: string,
    listener: (value: Read<Value, Stored> | null) => unknown,
    options?: WatchOptions,
  ): Promise<void>;
}

export interface WatchOptions {
  /** Stops the watch, whose promise then resolves. Without it, the watch runs until a permanent error or until `listener` throws. */
  readonly signal?: AbortSignal | undefined;
  /** Called with each temporary failure, after which the watch continues. Default: `console.error`. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

export type WatchablePath =
  `/${"coordinator-ring" | "quorum-consistency" | "sharding-replica"}/keys/{key}`;

const AS_JSON = { headers: { "Content-Type": "application/json" } };

export function createWatch(service: Service, keyPath: WatchablePath): Watching["watch"] {
  const dispatch = dispatcher(service);
  const log = (error: unknown) =>
    console.error(`watch${tenantNote(service.tenant)} will retry.`, error);
  return async (key, listener, options = {}) => {
    const { signal, onError = log } = options;
    /**
     * The ETag of the value that the listener last received. Null if the key had no value, and undefined before the
     * first read.
     */
    let lastEtag: string | null | undefined;
    const poll = async () => {
      const result = await dispatch(`GET ${keyPath}/watch`, {
        path: { key },
        query: { waitMs: lastEtag === undefined ? 0 : WATCH_WAIT_MS },
        headers: { "If-None-Match": lastEtag ?? undefined },
        signal,
      });
      return result.error?.code === "not_found" ? { data: new Response("null", AS_JSON) } : result;
    };
    while (!signal?.aborted) {
      const response = (await retryUntilResponse(poll, onError, signal)) as ResponseLike | null;
      if (response?.ok && lastEtag !== response.headers.get("ETag")) {
        lastEtag = response.headers.get("ETag");
        await listener((await readValue(response, JSON_OR_BYTES)) as never);
      }
      await pause(WATCH_PAUSE_MS, signal);
    }
  };
}
