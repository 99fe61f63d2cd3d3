/**
 * @module
 * Follows the value of a key: it asks for the next change, again and again.
 */

import { pause } from "../abortable.ts";
import { untilAnswered } from "../consumer/poll-loop.ts";
import { WATCH_PAUSE_MS, WATCH_WAIT_MS } from "../limits.ts";
import { parsed } from "../response.ts";
import type { Ask } from "./object-of.ts";

export interface Watching {
  /** Calls `listener` with the value, or null, and again after each change, until `signal` is aborted. The key must begin with `watched:`. */
  watch<Value = unknown>(
    key: string,
    listener: (value: Value | null) => unknown,
    options?: WatchOptions,
  ): Promise<void>;
}

export interface WatchOptions {
  readonly signal?: AbortSignal | undefined;
  /** Is told each failure of the service that it survives. Default: `console.error`. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** @param place the path of a key */
export function watchOf(ask: Ask, place: string): Watching["watch"] {
  return async (key, listener, { signal, onError = console.error } = {}) => {
    /** The ETag of what the listener has. Null for no value, and undefined at first. */
    let known: string | null | undefined;
    const next = async () => {
      const answer = await ask(`GET ${place}/watch`, {
        path: { key },
        query: { waitMs: known === undefined ? 0 : WATCH_WAIT_MS },
        headers: { "If-None-Match": known ?? undefined },
        signal,
      });
      return answer.error?.code === "not_found" ? { data: new Response("null") } : answer;
    };
    while (!signal?.aborted) {
      const response = (await untilAnswered(next, onError, signal)) as Response | null;
      if (response?.ok && known !== response.headers.get("ETag")) {
        known = response.headers.get("ETag");
        const text = await response.text();
        await listener(parsed(text, text) as never);
      }
      await pause(WATCH_PAUSE_MS, signal);
    }
  };
}
