/**
 * @module
 * A real Redis and a real Postgres behind the HTTP emulators, in this process. `../runner/shared-stores.ts` starts one pair for all
 * tests; tests that count requests or inject faults have their own (`use-test-stores.ts`).
 */
import { randomBytes } from "node:crypto";
import { FaultEngine } from "../../stack/faults/engine.ts";
import { type NeonHttp, startNeonHttp } from "../../stack/neon-http/server.ts";
import { temporaryPostgres } from "../../stack/neon-http/test/temporary-postgres.ts";
import { type RedisHttp, startRedisHttp } from "../../stack/redis-http/server.ts";
import { type RedisServer, type RedisServerOptions, startRedisServer } from "./redis-server.ts";

export interface TestRedis {
  readonly url: string;
  readonly token: string;
  /** RESP port of the redis-server. */
  readonly port: number;
  readonly server: RedisServer;
  readonly http: RedisHttp;
  /** Injects faults, with the target `main`. */
  readonly faults: FaultEngine;
  stop(): Promise<void>;
}

/** One redis-server behind redis-http, as the node `main`. */
export async function startTestRedis(options?: RedisServerOptions): Promise<TestRedis> {
  const server = await startRedisServer(options);
  const faults = new FaultEngine();
  const token = randomBytes(16).toString("hex");
  const http = await startRedisHttp({
    nodes: [{ id: "main", redis: { host: "127.0.0.1", port: server.port }, port: 0, token }],
    faults,
  });
  const url = http.nodes.get("main")?.url ?? "";
  const stop = async () => {
    await http.close();
    await server.stop();
  };
  return { url, token, port: server.port, server, http, faults, stop };
}

export interface TestNodes {
  /** The SDK's connection options, keyed by node ID. */
  readonly databases: ReadonlyMap<string, { readonly url: string; readonly token: string }>;
  /** Injects faults, with a node's ID as the target. */
  readonly faults: FaultEngine;
  stop(): Promise<void>;
}

/** Several redis-servers behind one redis-http. Each is a node with its own faults. */
export async function startTestNodes(ids: readonly string[]): Promise<TestNodes> {
  const servers = await Promise.all(ids.map(() => startRedisServer()));
  const faults = new FaultEngine();
  const token = randomBytes(16).toString("hex");
  const http = await startRedisHttp({
    nodes: ids.map((id, at) => ({
      id,
      port: 0,
      token,
      redis: { host: "127.0.0.1", port: servers[at]?.port ?? 0 },
    })),
    faults,
  });
  return {
    databases: new Map([...http.nodes].map(([id, { url }]) => [id, { url, token }])),
    faults,
    async stop() {
      await http.close();
      await Promise.all(servers.map((server) => server.stop()));
    },
  };
}

export interface TestPostgres {
  readonly databaseUrl: string;
  readonly http: NeonHttp;
  /** Injects faults, with the target `postgres`. */
  readonly faults: FaultEngine;
  stop(): Promise<void>;
}

/** Starts Postgres in a temporary folder, behind neon-http. */
export async function startTestPostgres(): Promise<TestPostgres> {
  const { dispose, ...postgres } = await temporaryPostgres();
  const faults = new FaultEngine();
  const password = randomBytes(16).toString("hex");
  const http = await startNeonHttp({ ...postgres, port: 0, password, faults });
  const stop = async () => {
    await http.close();
    await dispose();
  };
  return {
    databaseUrl: `postgres://local:${password}@127.0.0.1:${http.port}/local`,
    http,
    faults,
    stop,
  };
}
