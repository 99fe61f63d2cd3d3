/**
 * @module
 * The process that serves the stores which all test files share. It sends their addresses to its parent, and stops them
 * when the parent disconnects.
 *
 * Vitest's own process cannot serve them: it also compiles every module, and no request would get a response meanwhile.
 */
import { once } from "node:events";
import type { ProvidedContext } from "vitest";
import { startTestPostgres, startTestRedis } from "../stores/stores.ts";

export type SharedStores = Pick<ProvidedContext, "redis" | "postgres">;

/** Commands that would disturb other test files. A file that needs them gets its own Redis from `useTestStores()`. */
const DISRUPTIVE_COMMANDS = [
  "flushall",
  "flushdb",
  "script|flush",
  "config|set",
  "config|resetstat",
  "client|pause",
  "replicaof",
];

// On Ctrl-C, wait for the parent to disconnect.
process.on("SIGINT", () => {});
const disconnected = once(process, "disconnect");
const rules = [
  "on",
  "nopass",
  "~*",
  "&*",
  "+@all",
  ...DISRUPTIVE_COMMANDS.map((name) => `-${name}`),
];
const starting = [
  startTestRedis({ args: ["--user", "default", ...rules] }),
  startTestPostgres(),
] as const;
try {
  const [{ url, token, port }, { databaseUrl }] = await Promise.all(starting);
  process.send?.({ redis: { url, token, port }, postgres: { databaseUrl } } satisfies SharedStores);
  await disconnected;
} finally {
  // Also stops one store if the other failed to start.
  await Promise.allSettled(starting.map(async (store) => (await store).stop()));
}
