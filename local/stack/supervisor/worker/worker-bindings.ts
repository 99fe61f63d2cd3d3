/**
 * @module
 * The bindings of the Worker in a local stack: those of a deployment, with local URLs and tokens.
 */
import { join } from "node:path";
import { controlPort, type PortBases, sqlPort } from "../ports.ts";
import {
  derivePageKey,
  keyHash,
  LOCAL_KEY_SCOPES,
  PAGE_KEY_SCOPES,
  type Secrets,
} from "../secrets.ts";
import type { RedisNode, Topology } from "../topology.ts";
import type { Isolate } from "./worker-host.ts";

export const LOOPBACK = "127.0.0.1";

export interface StackConfig {
  readonly topology: Topology;
  readonly secrets: Secrets;
  /** The tenant of the API key. */
  readonly tenant: string;
  readonly bases: PortBases;
  /** The Worker's additional isolates. */
  readonly isolates: readonly Omit<Isolate, "bindings">[];
  /** The origins whose pages may call the Worker (see `shared/config/origins.ts`). */
  readonly origins: readonly string[];
  /** Set if the service runs without Postgres, and so without cache-aside. */
  readonly lacksPostgres?: boolean;
  /** The host name to use in URLs. Defaults to `LOOPBACK`, which the stack's own processes use. */
  readonly host?: string;
}

export const workerUrl = ({ port }: Pick<PortBases, "port">, host = LOOPBACK): string =>
  `http://${host}:${port}`;
export const redisHttpUrl = (node: RedisNode, host = LOOPBACK): string =>
  `http://${host}:${node.httpPort}`;
export const sqlUrl = ({ redisPort }: PortBases, host = LOOPBACK): string =>
  `http://${host}:${sqlPort(redisPort)}/sql`;
export const controlUrl = ({ redisPort }: PortBases, host = LOOPBACK): string =>
  `http://${host}:${controlPort(redisPort)}`;

/** The connection string for a Neon client. Its port is that of neon-http. */
export function databaseUrl({ bases, secrets, host = LOOPBACK }: StackConfig): string {
  return `postgres://local:${secrets.postgresPassword}@${host}:${sqlPort(bases.redisPort)}/local${plainHttpSuffix(host)}`;
}

/**
 * Returns the connection string suffix that marks a host as plain HTTP rather than Neon, for `shared/postgres/neon.ts`.
 * It is a standard parameter, so every Postgres tool accepts it.
 */
export const plainHttpSuffix = (host: string): string =>
  host === LOOPBACK ? "" : "?application_name=plain-http";

/**
 * Builds the Worker's bindings.
 *
 * @param instance the prefix of every key in the stores, so that two Workers can share them. Null leaves it unset
 * @param client a name by which faults can select this Worker's requests
 * @param databaseFor returns the database behind a node's ID
 */
export function workerBindings(
  stackConfig: StackConfig,
  instance: string | null,
  client: string | null = null,
  databaseFor = (node: RedisNode): RedisNode => node,
): Readonly<Record<string, string>> {
  const { topology, secrets } = stackConfig;
  const nodeUrl = (node: RedisNode) =>
    redisHttpUrl(node, stackConfig.host) + (client === null ? "" : `/~${client}`);
  const database = (node: RedisNode) => ({
    id: node.id,
    url: nodeUrl(node),
    token: secrets.tokens[node.id] ?? "",
  });
  const clusterBindings = {
    REDIS_NODES: JSON.stringify(
      topology.nodes.map((node) => ({
        ...database(databaseFor(node)),
        id: node.id,
        role: node.role,
      })),
    ),
    REDIS_SHARDS: JSON.stringify(
      topology.shards.map(({ id, primary, replicas }) => ({
        id,
        primary: database(primary),
        replicas: replicas.map(database),
      })),
    ),
  };
  return {
    ...(instance === null ? {} : { INSTANCE: instance }),
    UPSTASH_REDIS_REST_URL: nodeUrl(topology.main),
    UPSTASH_REDIS_REST_TOKEN: secrets.tokens[topology.main.id] ?? "",
    ...(topology.nodes.length > 0 ? clusterBindings : {}),
    ...(stackConfig.lacksPostgres ? {} : { DATABASE_URL: databaseUrl(stackConfig) }),
    API_KEYS: JSON.stringify([
      {
        id: "local",
        sha256: keyHash(secrets.key),
        tenant: stackConfig.tenant,
        scopes: LOCAL_KEY_SCOPES,
      },
      {
        id: "page",
        sha256: keyHash(derivePageKey(secrets.key)),
        tenant: stackConfig.tenant,
        scopes: PAGE_KEY_SCOPES,
      },
    ]),
    SESSION_SECRETS: JSON.stringify({ local: secrets.sessionSecret }),
    CORS_ORIGINS: stackConfig.origins.join(" "),
    SESSION_ORIGINS: stackConfig.origins.join(" "),
    SESSION_LAN_HTTP: "true",
  };
}

/** The file in which every stack writes its bindings for `wrangler dev`. */
export const devVarsFile = (dataDir: string): string => join(dataDir, "dev.vars");
