/** @module Counts the commands of a local redis-server that Upstash would bill, including those inside scripts. */

const NOT_BILLED: ReadonlySet<string> = new Set([
  // Free according to Upstash's pricing page.
  ...["auth", "hello", "select", "command", "config", "info", "ping", "reset", "quit"],
  // Sent only by the local stack: by its connections, its replicas and the emulator.
  ...["client", "replconf", "psync", "script", "xinfo|consumers"],
]);

/**
 * Returns the number of calls of each billed command.
 *
 * @param commandStats the reply to `INFO commandstats`, whose lines look like `cmdstat_xinfo|groups:calls=21,usec=175,…`
 */
export function billedCommands(commandStats: string): Record<string, number> {
  const calls: Record<string, number> = {};
  const lines = commandStats.matchAll(/^cmdstat_(([^:|]+)(?:\|[^:]*)?):calls=(\d+)/gm);
  for (const [, fullName = "", name = "", count] of lines) {
    if (NOT_BILLED.has(name) || NOT_BILLED.has(fullName)) continue;
    calls[name] = (calls[name] ?? 0) + Number(count);
  }
  return calls;
}

export function countBilledCommands(commandStats: string): number {
  return Object.values(billedCommands(commandStats)).reduce((sum, calls) => sum + calls, 0);
}
