/**
 * @module
 * Plans a stack before anything is started: its redis-servers, secrets, ports and processes.
 */
import { join } from "node:path";
import type { StackFile, StackRedis } from "../stack-file.ts";
import { resolveTenant } from "./data-folder.ts";
import { gatewayPlan, type NodePlanSettings } from "./node-processes.ts";
import { isolatePort, type PortBases } from "./ports.ts";
import type { ProcessPlan, ProcessSnapshot } from "./processes/managed-process.ts";
import { redisPlan } from "./redis-process.ts";
import { loadSecrets } from "./secrets.ts";
import { allRedis, type RedisNode, topology } from "./topology.ts";
import {
  controlUrl,
  databaseUrl,
  redisHttpUrl,
  type StackConfig,
  sqlUrl,
  workerUrl,
} from "./worker/worker-bindings.ts";

export interface StackPlan {
  readonly stackConfig: StackConfig;
  readonly redis: readonly ProcessPlan[];
  readonly gateway: ProcessPlan;
}

export interface StackShape {
  readonly isSingleDatabase: boolean;
  /** The clock offset of each additional isolate of the Worker. The first isolate uses the machine's clock. */
  readonly isolatesAheadMs: readonly number[];
  /** The origins whose pages may call the Worker, as in `CORS_ORIGINS`. */
  readonly origins: readonly string[];
  /** See `StackConfig`. Default: false. */
  readonly lacksPostgres?: boolean;
}

/** The data folder must exist and be locked, because secrets and the tenant are written to it. */
export function planStack(
  dataDir: string,
  bases: PortBases,
  { isSingleDatabase, isolatesAheadMs, origins, lacksPostgres = false }: StackShape,
): StackPlan {
  const shape = topology(bases.redisPort, isSingleDatabase);
  const nodes = allRedis(shape);
  const secrets = loadSecrets(
    dataDir,
    nodes.map(({ id }) => id),
  );
  const isolates = isolatesAheadMs.map((aheadMs, index) => ({
    port: isolatePort(bases.port, index),
    aheadMs,
  }));
  const tenant = resolveTenant(dataDir);
  const stackConfig = { topology: shape, secrets, tenant, bases, isolates, origins, lacksPostgres };
  const settings: NodePlanSettings = { stackConfig, dataDir };
  return {
    stackConfig,
    redis: nodes.map((node) =>
      redisPlan({
        node,
        redisDir: join(dataDir, "redis"),
        password: secrets.tokens[node.id] ?? "",
        primaryPassword: node.replication && (secrets.tokens[node.replication.primaryId] ?? ""),
      }),
    ),
    gateway: gatewayPlan(settings),
  };
}

/** Builds the contents of `stack.json`, with the stores' pids from `getSnapshot`. */
export function describeStack(
  stackConfig: StackConfig,
  worker: { readonly url: string; readonly pid: number },
  getSnapshot: (id: string) => ProcessSnapshot,
): StackFile {
  const { topology: shape, secrets, tenant, bases, isolates, host } = stackConfig;
  const redis = (node: RedisNode): StackRedis => ({
    id: node.id,
    url: redisHttpUrl(node, host),
    token: secrets.tokens[node.id] ?? "",
    port: node.respPort,
    pid: getSnapshot(node.id).pid,
  });
  return {
    url: worker.url,
    isolates: [worker.url, ...isolates.map((isolate) => workerUrl(isolate, host))],
    key: secrets.key,
    tenant,
    pid: process.pid,
    worker: { pid: worker.pid },
    redis: {
      main: redis(shape.main),
      nodes: shape.nodes.map(redis),
      shards: shape.shards.map(({ id, primary, replicas }) => ({
        id,
        primary: redis(primary),
        replicas: replicas.map(redis),
      })),
    },
    postgres: stackConfig.lacksPostgres
      ? null
      : { url: databaseUrl(stackConfig), sqlUrl: sqlUrl(bases, host) },
    faults: { url: controlUrl(bases, host) },
  };
}
