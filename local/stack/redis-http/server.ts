/**
 * @module
 * Serves Upstash's REST API over real redis-servers: several nodes in one process, each with its own base URL.
 */
import type { FaultEngine } from "../faults/engine.ts";
import type { Counters } from "./executor.ts";
import { NodeServer } from "./node-server.ts";
import { type RedisAddress, RedisConnection } from "./redis-connection.ts";

const HOST = "127.0.0.1";
/**
 * How long startup waits for each node's Redis. After that, the node starts anyway, and responds with 503 until its
 * Redis is up.
 */
const STORE_STARTUP_TIMEOUT_MS = 2_000;

export interface RedisHttpNode {
  readonly id: string;
  readonly redis: RedisAddress;
  /** The port of the node's HTTP endpoint; 0 picks a free one. */
  readonly port: number;
  readonly token: string;
  readonly readOnlyToken?: string;
  /** The stack runs the node as a replica, so a promotion also rewrites its configuration file. */
  readonly isReplica?: boolean;
}

export interface RedisHttpOptions {
  readonly nodes: readonly RedisHttpNode[];
  readonly faults?: FaultEngine;
}

export interface RedisHttp {
  readonly nodes: ReadonlyMap<string, { readonly url: string; readonly port: number }>;
  /** Counters by node ID, since the start or the last reset. */
  counters(): Readonly<Record<string, Readonly<Counters>>>;
  resetCounters(): void;
  /** Whether the node's Redis is currently reachable. */
  isReady(nodeId: string): boolean;
  /** Closes all connections, aborting requests in flight. */
  close(): Promise<void>;
}

/** Resolves once every endpoint is listening. If a port is in use, rejects and leaves nothing open. */
export async function startRedisHttp(options: RedisHttpOptions): Promise<RedisHttp> {
  const { nodes, faults } = options;
  const running = nodes.map(({ redis, port, ...node }) => {
    const store = new RedisConnection(redis);
    return { id: node.id, port, store, server: new NodeServer({ ...node, store, faults }) };
  });
  const close = async () => {
    await Promise.all(running.map(({ server }) => server.close()));
    for (const { store } of running) store.close();
  };
  const endpoints = new Map<string, { url: string; port: number }>();
  const started = await Promise.allSettled(
    running.map(async ({ id, server, port, store }) => {
      const boundPort = await server.listen(port, HOST);
      endpoints.set(id, { url: `http://${HOST}:${boundPort}`, port: boundPort });
      await store.ready(STORE_STARTUP_TIMEOUT_MS);
    }),
  );
  const failed = started.find((outcome) => outcome.status === "rejected");
  if (failed !== undefined) {
    await close();
    throw failed.reason;
  }
  return {
    nodes: endpoints,
    counters: () => Object.fromEntries(running.map(({ id, server }) => [id, server.counters()])),
    resetCounters: () => {
      for (const { server } of running) server.resetCounters();
    },
    isReady: (nodeId) => running.some(({ id, store }) => id === nodeId && store.isReady),
    close,
  };
}
