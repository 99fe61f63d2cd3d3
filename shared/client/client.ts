/**
 * @module
 * Creates the client of a deployed service: the library's methods over HTTP, and `request` for every operation.
 */

import type { Fetch } from "./abortable.ts";
import { call } from "./call.ts";
import type { TypedCall } from "./call-types.ts";
import { type ConsumeOptions, consume } from "./consumer/consume.ts";
import type { Work } from "./consumer/poll-loop.ts";
import type { newHeartbeatThread } from "./heartbeat-thread.ts";
import { DEADLINE_MS } from "./limits.ts";
import { dispatcher, requester } from "./methods/invoke.ts";
import { roundDurations } from "./methods/options.ts";
import { checkOptions } from "./methods/unknown-options.ts";
import { createKv, type Kv } from "./patterns/create-kv.ts";
import { clock, fetch as globalFetch, keepAlive, random, runtime } from "./platform.ts";
import { type ClientLockOptions, type HeldLock, withLock } from "./with-lock.ts";

/** The number of attempts is not an option: a call normally makes up to six. `createClient` describes what is retried. */
export interface ClientOptions {
  /** Address of the service, such as `https://kv.example.com`, or of a tooling mount: `https://app.example.com/_kv`. */
  readonly url: string | undefined;
  /** An API key of the service. Omit it in a browser that has only its session cookie. */
  readonly key?: string | undefined;
  /** How long a call may take, including retries. Default: 10 s. At most 50 s. If set, calls also wait out a known outage. */
  readonly deadlineMs?: number | undefined;
  /** For a service binding: `(url, init) => env.KV.fetch(url, init)`. Default: the global `fetch`. */
  readonly fetch?: Fetch | undefined;
}

export interface Client extends Kv {
  /** Calls any HTTP operation of the service, and returns its `data` or its `error` instead of throwing. */
  readonly request: TypedCall;
  /**
   * Like `lock`, but `params.signal` also aborts the signal of the work, and an outage of the service never ends the wait.
   *
   * @deprecated Use `lock(name, work, options)`. To cancel work that has started, pass it your own signal too.
   */
  withLock<Result>(
    params: ClientLockOptions,
    work: (held: HeldLock) => Promise<Result>,
  ): Promise<Result>;
  /**
   * Processes the messages of a consumer group until `params.signal` is aborted.
   *
   * @deprecated Use `topic(name).group(name).consume(work, options)`, which takes the same options.
   */
  consume(params: ConsumeOptions, work: Work): Promise<void>;
}

/** @throws Error if the URL or the key is malformed */
export function buildClient(
  options: ClientOptions,
  createHeartbeatThread?: typeof newHeartbeatThread,
): Client {
  checkOptions("createClient", options, ["url", "key", "fetch"]);
  const { url = "", key, deadlineMs = DEADLINE_MS, fetch = globalFetch } = options;
  const invalid = invalidAddress({ url, key });
  if (invalid) throw new Error(`${invalid.option} ${invalid.rule}`);
  // Another thread cannot call the caller's own `fetch`.
  const heartbeatThread = options.fetch ? undefined : createHeartbeatThread?.({ url, key });
  const failsFast = options.deadlineMs === undefined;
  const service = {
    url,
    key,
    deadlineMs,
    failsFast,
    keepAlive,
    runtime,
    fetch,
    clock,
    random,
    heartbeatThread,
  };
  const request = requester((route, input) => call(service, route, input));
  return {
    ...createKv(service),
    request,
    withLock: (params, work) => withLock(service, params, work),
    consume: (params, work) =>
      consume(
        { ...service, request: requester(dispatcher(service)) },
        roundDurations(params),
        work,
      ),
  };
}

/** Returns the option that is malformed, and the rest of a sentence that says why. Null if both are valid. */
export function invalidAddress({
  url,
  key,
}: {
  url: string;
  key: string | undefined;
}): { option: "url" | "key"; rule: string } | null {
  if (!isAddress(url)) {
    const rule = `must be the address of the service, such as https://kv.example.com. It is ${JSON.stringify(url)}.`;
    return { option: "url", rule };
  }
  if (key === undefined || !/^$|[^!-~]/.test(key)) return null;
  const rule =
    typeof key === "string"
      ? "must be an API key of the service, without spaces and line breaks."
      : "must be a string. For a Secrets Store binding, await its get().";
  return { option: "key", rule };
}

function isAddress(url: string): boolean {
  try {
    // `URL.canParse` is too new for some supported browsers.
    return /^https?:\/\/[^/?#][^?#]*$/.test(url) && Boolean(new URL(url));
  } catch {
    return false;
  }
}
