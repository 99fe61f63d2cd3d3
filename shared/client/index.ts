/**
 * @module
 * The typed client of a running service.
 */
import { buildClient, type Client, type ClientOptions } from "./client.ts";
import { newHeartbeatThread } from "./platform/heartbeat-thread.ts";

export * from "./browser.ts";

/**
 * Returns the same methods as `patterns(env)`, calling the service at `url` over HTTP.
 *
 * A call makes up to six attempts within its deadline, with exponential backoff that respects `Retry-After`. It retries
 * network failures, timeouts and other `retryable` errors. A write that may have been applied is retried only if it has
 * an idempotency key or is naturally idempotent. In a known outage, calls give up early or, if you set `deadlineMs`, keep
 * trying until then: see `docs/guides/errors.md#when-a-store-fails`.
 *
 * Calls bypass HTTP caches, so Next.js renders a page that uses the client on each request, not at build time.
 *
 * If a call fails with `no_answer` and `Proxy response (403)` or `(407)`, have your network's proxy allow the address, or
 * put your credentials in `HTTPS_PROXY`. If it mentions a `certificate`, add your own or your proxy's root certificate to
 * `NODE_EXTRA_CA_CERTS`.
 *
 * @throws Error if the URL, the key or the tenant is malformed
 *
 * @example
 * const kv = createClient({ url: "https://kv.example.com", key });
 * const { entries } = await kv.leaderboard("arena").top();
 */
export function createClient(options: ClientOptions): Client {
  return buildClient(options, newHeartbeatThread);
}
