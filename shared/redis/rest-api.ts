/**
 * @module
 * One request to Upstash's REST API (Upstash docs, "REST API"). A test compares it with the SDK's.
 *
 * This uses `fetch` rather than `@upstash/redis`, which would add 22 KiB gzipped to a Worker for features that cannot be used
 * here. It retries commands that are not idempotent, and puts whole commands into its error messages. Its auto-pipelining waits
 * for two microtasks only, sends reads and writes separately, and has neither a timeout per call nor a bound in bytes.
 */
import {
  isSubrequestLimit,
  type Outcome,
  subrequestLimitError,
  UpstreamError,
  type UpstreamFault,
} from "../kernel/errors.ts";
import { refusalOf } from "./classify-error.ts";
import type { RedisArgument, RedisReply } from "./port.ts";

/**
 * Sends one command as it is, and several as a pipeline. Returns a reply or an error for each.
 *
 * @throws UpstreamError when the request fails as a whole
 */
export type Post = (
  commands: readonly (readonly RedisArgument[])[],
  signal: AbortSignal | null,
) => Promise<readonly (RedisReply | UpstreamError)[]>;

export function restApi({ url, token }: { readonly url: string; readonly token: string }): Post {
  const baseUrl = url.replace(/\/$/, "");
  const headers = { "Content-Type": "application/json", Authorization: `Bearer ${token}` };
  return async (commands, signal) => {
    const isLone = commands.length === 1;
    const body = JSON.stringify(isLone ? commands[0] : commands);
    let isOk: boolean;
    let text: string;
    try {
      const target = isLone ? baseUrl : `${baseUrl}/pipeline`;
      // biome-ignore lint/style/noRestrictedGlobals: this is the adapter of a store
      const response = await fetch(target, { method: "POST", headers, body, signal });
      isOk = response.ok;
      text = await response.text();
    } catch (error) {
      if (isSubrequestLimit(error)) throw subrequestLimitError("redis");
      throw failure("unreachable", "unknown");
    }
    const parsed = parse(text);
    const { error } = entryOf(parsed);
    if (error || !isOk) throw rejection(error);
    const entries = isLone ? [parsed] : parsed;
    if (!Array.isArray(entries) || entries.length !== commands.length) throw garbage();
    return entries.map(resultOf);
  };
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw garbage();
  }
}

function entryOf(json: unknown): { readonly result?: RedisReply; readonly error?: unknown } {
  return Object(json);
}

function resultOf(entry: unknown): RedisReply | UpstreamError {
  const { result, error } = entryOf(entry);
  if (error) return rejection(error);
  if (result === undefined) throw garbage();
  return result;
}

function rejection(error: unknown): UpstreamError {
  const refusal = refusalOf(String(error));
  if (refusal === null) return failure("unreachable", "unknown");
  return failure("refused", refusal.outcome, refusal.storeCode);
}

function garbage(): UpstreamError {
  return failure("garbage", "unknown");
}

export function failure(fault: UpstreamFault, outcome: Outcome, storeCode?: string): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault, outcome, storeCode });
}
