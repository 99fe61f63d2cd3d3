/**
 * @module
 * Reads the counters of the stores. None of these numbers comes from the service under test, so they verify its `Kv-Cost`.
 *
 * - HTTP requests and SQL statements: from the local stack's endpoints, through its control address.
 * - Redis commands: from each redis-server's own `INFO commandstats`, which counts the commands inside
 *   scripts too, as Upstash bills them.
 */

import { Redis } from "ioredis";
import * as z from "zod";
import type { StackFile, StackRedis } from "../../../local/stack/stack-file.ts";
import { afterUnstalled } from "../../../local/stack/unstalled-timer.ts";
import { raceTimeout } from "../../../shared/kernel/time.ts";
import { countBilledCommands } from "../../../shared/redis/billed-commands.ts";

const TIMEOUT_MS = 2_000;

const countersSchema = z.object({
  counters: z.record(
    z.string(),
    z.looseObject({
      requests: z.int().nonnegative(),
      statements: z.int().nonnegative().optional(),
    }),
  ),
});

export interface StoreCount {
  /** `main`, `node-1`, `postgres`, … */
  readonly id: string;
  readonly requests: number;
  /** Billed Redis commands or SQL statements, or `null` if they were not counted. */
  readonly commands: number | null;
}

export interface StoreReading extends StoreCount {
  /**
   * The run ID of the redis-server that counted the commands. It changes on a restart, when the counts return to zero.
   */
  readonly countedBy: string | null;
}

/** Returns `null` if the stack does not respond. */
export async function readStoreCounters(stack: StackFile): Promise<StoreReading[] | null> {
  try {
    const [counters, servers] = await Promise.all([endpointCounters(stack), redisServers(stack)]);
    return Object.entries(counters).map(([id, { requests, statements }]) => {
      const server = servers.get(id);
      return server === undefined
        ? { id, requests, commands: statements ?? null, countedBy: null }
        : { id, requests, commands: server?.commands ?? null, countedBy: server?.runId ?? null };
    });
  } catch {
    return null;
  }
}

async function endpointCounters({ faults, key }: StackFile) {
  const timeout = new AbortController();
  const timer = afterUnstalled(TIMEOUT_MS, () => timeout.abort());
  try {
    const response = await fetch(`${faults.url}/counters`, {
      headers: { Authorization: `Bearer ${key}` },
      signal: timeout.signal,
    });
    return countersSchema.parse(await response.json()).counters;
  } finally {
    timer.cancel();
  }
}

interface ServerCount {
  readonly runId: string;
  /** Commands executed since the server started. */
  readonly commands: number;
}

/** Reads the counts of every redis-server. A server that does not respond maps to `null`. */
async function redisServers({ redis }: StackFile): Promise<Map<string, ServerCount | null>> {
  const pairs = redis.shards.flatMap(({ primary, replicas }) => [primary, ...replicas]);
  const servers = [redis.main, ...redis.nodes, ...pairs];
  return new Map(
    await Promise.all(
      servers.map(async (server) => [server.id, await queryServer(server)] as const),
    ),
  );
}

async function queryServer({ port, token }: StackRedis): Promise<ServerCount | null> {
  const client = new Redis({
    port,
    password: token,
    lazyConnect: true,
    retryStrategy: null,
    enableReadyCheck: false,
    disableClientInfo: true,
  });
  // Ignore error events, because the calls below fail with the same errors.
  client.on("error", () => {});
  try {
    const reading = client
      .connect()
      .then(() => Promise.all([client.info("server"), client.info("commandstats")]));
    const [server, stats] = await raceTimeout(afterUnstalled, TIMEOUT_MS, reading);
    const runId = /^run_id:(\w+)/m.exec(server)?.[1];
    return runId === undefined ? null : { runId, commands: countBilledCommands(stats) };
  } catch {
    return null;
  } finally {
    client.disconnect();
  }
}

/**
 * Returns the difference between two readings, omitting stores that received no requests. Returns `null` if a count is
 * unknown, because an endpoint is missing from one reading or restarted in between.
 */
export function diffStoreCounters(
  before: readonly StoreReading[] | null,
  after: readonly StoreReading[] | null,
): StoreCount[] | null {
  if (before === null || after === null || before.length !== after.length) return null;
  const earlier = new Map(before.map((reading) => [reading.id, reading]));
  const counts: StoreCount[] = [];
  for (const later of after) {
    const first = earlier.get(later.id);
    if (first === undefined || later.requests < first.requests) return null;
    if (later.requests === first.requests) continue;
    const { id, requests } = later;
    counts.push({
      id,
      requests: requests - first.requests,
      commands: commandsBetween(first, later),
    });
  }
  return counts;
}

function commandsBetween(first: StoreReading, later: StoreReading): number | null {
  if (first.commands === null || later.commands === null) return null;
  return first.countedBy === later.countedBy ? later.commands - first.commands : null;
}
