/**
 * @module
 * The typed client of a running service.
 */
import { type Client, type ClientOptions, clientOf } from "./client.ts";
import { newHeartbeatThread } from "./heartbeat-thread.ts";

export * from "./browser.ts";

/**
 * The patterns of the service at `url`, as objects.
 *
 * @throws Error when the address or the key cannot be right
 *
 * @example
 * const kv = createClient({ url: "https://kv.example.com", key });
 * const { entries } = await kv.leaderboard("arena").top();
 */
export function createClient(options: ClientOptions): Client {
  return clientOf(options, newHeartbeatThread);
}
