/**
 * @module
 * Creates the client of a deployed service: the library's methods over HTTP, and `request` for every operation.
 */

import { PLAIN_NAME, PLAIN_NAME_RULE } from "../kernel/name-rule.ts";
import { call } from "./call/call.ts";
import type { TypedCall } from "./call/call-types.ts";
import { DEADLINE_MS } from "./limits.ts";
import { checkedRequester } from "./methods/checked-request.ts";
import { checkOptions } from "./methods/unknown-options.ts";
import { createKv, type Kv } from "./patterns/create-kv.ts";
import type { Fetch } from "./platform/abortable.ts";
import type { newHeartbeatThread } from "./platform/heartbeat-thread.ts";
import { clock, fetch as globalFetch, keepAlive, random, runtime } from "./platform/platform.ts";

/** The number of attempts is not an option: a call normally makes up to six. `createClient` describes what is retried. */
export interface ClientOptions {
  /** Address of the service, such as `https://kv.example.com`, or of a tooling mount: `https://app.example.com/_kv`. */
  readonly url: string | undefined;
  /** An API key of the service. Omit it in a browser that has only its session cookie. */
  readonly key?: string | undefined;
  /**
   * The tenant to act in. Default: that of the API key. Any other needs a key that lists the scope `operator`, or calls
   * fail with 403. An invalid name throws, and so does `undefined`.
   *
   * Mounts with `caller`, and routes that need only a cookie, ignore it. Never add the header `Kv-Tenant` in `fetch`
   * instead: tenants would share cached values.
   */
  readonly tenant?: string;
  /** How long a call may take, including retries. Default: 10 s. At most 50 s. If set, calls also wait out a known outage. */
  readonly deadlineMs?: number | undefined;
  /** For a service binding: `(url, init) => env.KV.fetch(url, init)`. Default: the global `fetch`. */
  readonly fetch?: Fetch | undefined;
}

export interface Client extends Kv {
  /** Calls any HTTP operation of the service, and returns its `data` or its `error` instead of throwing. */
  readonly request: TypedCall;
}

/** @throws Error if the URL, the key or the tenant is malformed */
export function buildClient(
  options: ClientOptions,
  createHeartbeatThread?: typeof newHeartbeatThread,
): Client {
  // Unlike the `key` of a method, an API key that is undefined selects nothing, and the service asks for one.
  const { key: _, ...others } = { ...options };
  checkOptions("createClient", others, ["url", "key", "tenant", "fetch", "deadlineMs"]);
  const { url = "", key, deadlineMs = DEADLINE_MS, fetch = globalFetch } = options;
  const invalid = invalidAddress({ url, key });
  if (invalid) throw new Error(`${invalid.option} ${invalid.rule}`);
  const address = { url, key, ...parseTenant(options) };
  // Another thread cannot call the caller's own `fetch`.
  const heartbeatThread = options.fetch ? undefined : createHeartbeatThread?.(address);
  const failsFast = options.deadlineMs === undefined;
  const service = {
    ...address,
    deadlineMs,
    failsFast,
    keepAlive,
    runtime,
    fetch,
    clock,
    random,
    heartbeatThread,
  };
  const request = checkedRequester((route, input) => call(service, route, input));
  return { ...createKv(service), request };
}

function parseTenant(options: ClientOptions): { readonly tenant?: string } {
  const { tenant } = options;
  if (typeof tenant === "string" && PLAIN_NAME.test(tenant)) return { tenant };
  if ("tenant" in options) {
    throw new TypeError(
      `tenant ${PLAIN_NAME_RULE}. It is ${JSON.stringify(tenant)}. Omit the option to act in the tenant of the API key.`,
    );
  }
  return {};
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
