/**
 * @module
 * The typed client of a running service.
 */
import { type Client, type ClientOptions, clientOf } from "./client.ts";
import { newHeartbeatThread } from "./heartbeat-thread.ts";

export * from "./browser.ts";

/**
 * Returns the same methods as `patterns(env)`, calling the service at `url` over HTTP.
 *
 * @throws Error if the URL or the key is malformed
 *
 * @example
 * const kv = createClient({ url: "https://kv.example.com", key });
 * const { entries } = await kv.leaderboard("arena").top();
 */
export function createClient(options: ClientOptions): Client {
  return clientOf(options, newHeartbeatThread);
}
