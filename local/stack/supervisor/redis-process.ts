/**
 * @module
 * Configures and starts one of the stack's redis-servers, and detects when it is ready.
 *
 * 1. The configuration is in a file with mode 0600, because passwords on a command line are visible to every user.
 * 2. A promoted replica stays a primary after a restart, because `CONFIG REWRITE` has removed `replicaof` from its
 *    file. After a wipe it follows its primary again.
 * 3. Every write goes to an append-only file, so a kill loses no more than the node's `fsync` policy allows.
 * 4. A primary stores its replicas' login with its data, and loses both together. A replica therefore cannot sync from
 *    a primary that comes back empty, until a replica is wiped too.
 */

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { redisProgram } from "../dependencies/redis-server.ts";
import { afterUnstalled } from "../unstalled-timer.ts";
import type { ProcessPlan } from "./processes/managed-process.ts";
import type { RedisNode, Replication } from "./topology.ts";

const STOP_GRACE_MS = 2500;
const PROBE_INTERVAL_MS = 20;
const COMMAND_TIMEOUT_MS = 1_000;
const REPLICA_USER = "replica";

export interface RedisSettings {
  readonly node: RedisNode;
  /** Holds `<id>/redis.conf`, `<id>/redis.log` and `<id>/data`. */
  readonly redisDir: string;
  /** The node's own password and, for a replica, that of its primary. */
  readonly password: string;
  readonly primaryPassword: string | null;
}

export function redisPlan(settings: RedisSettings): ProcessPlan {
  const { node, redisDir, password } = settings;
  const dir = join(redisDir, node.id);
  const dataDir = join(dir, "data");
  const configFile = join(dir, "redis.conf");
  return {
    id: node.id,
    kind: "redis",
    stopGraceMs: STOP_GRACE_MS,
    launch: () => {
      mkdirSync(dataDir, { recursive: true, mode: 0o700 });
      const replication = wasPromoted(configFile) ? null : node.replication;
      if (node.role === "primary" && !hasLine(configFile, "include"))
        writeReplicaLogin(dataDir, password);
      rmSync(configFile, { force: true });
      const config = redisConfig({ ...settings, node: { ...node, replication } }, dir);
      writeFileSync(configFile, config, { mode: 0o600 });
      return {
        command: redisProgram(),
        args: [configFile],
        logFile: join(dir, "redis.log"),
        untilReady: (signal) => untilRedisReady(node.respPort, password, signal),
      };
    },
    wipe: async () => {
      // Synchronous, because wiping a replica writes to its primary's folder, and must not do so halfway through.
      rmSync(dataDir, { recursive: true, force: true });
      if (node.replication === null) return;
      rmSync(configFile, { force: true });
      await restoreReplicaLogin(node.replication, settings);
    },
  };
}

function wasPromoted(configFile: string): boolean {
  return existsSync(configFile) && !hasLine(configFile, "replicaof");
}

function hasLine(configFile: string, name: string): boolean {
  return existsSync(configFile) && readFileSync(configFile, "utf8").includes(`\n${name} `);
}

const replicaAclRule = (password: string) =>
  `${REPLICA_USER} on >${password} +psync +replconf +ping`;

function writeReplicaLogin(dataDir: string, password: string): void {
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  writeFileSync(join(dataDir, "replicas.conf"), `user ${replicaAclRule(password)}\n`, {
    mode: 0o600,
  });
}

/** Restores the replicas' login on the primary: on disk for its next start, and immediately if it is running. */
async function restoreReplicaLogin(
  { primaryId, primaryPort: port }: Replication,
  { redisDir, primaryPassword }: RedisSettings,
): Promise<void> {
  const password = primaryPassword ?? "";
  writeReplicaLogin(join(redisDir, primaryId, "data"), password);
  const timeout = new AbortController();
  const timer = afterUnstalled(COMMAND_TIMEOUT_MS, () => timeout.abort());
  const { signal } = timeout;
  await sendCommand({ port, password, signal }, `ACL SETUSER ${replicaAclRule(password)}`);
  timer.cancel();
}

/** Generates a redis.conf for Redis 7.0 or newer. */
export function redisConfig(
  { node, password, primaryPassword }: RedisSettings,
  dir: string,
): string {
  const lines: [string, ...string[]][] = [
    ["port", String(node.respPort)],
    ["bind", "127.0.0.1"],
    ["requirepass", password],
    ["dir", join(dir, "data")],
    ["daemonize", "no"],
    ["databases", "1"],
    ["save", ""],
    ["appendonly", "yes"],
    ["appendfsync", node.fsync],
    ["maxmemory-policy", "noeviction"],
    ["repl-diskless-sync-delay", "0"],
  ];
  if (node.replication !== null) {
    lines.push(["replicaof", "127.0.0.1", String(node.replication.relayPort)]);
    lines.push(["masteruser", REPLICA_USER], ["masterauth", primaryPassword ?? ""]);
  }
  // The path is relative to `dir`. The wildcard lets Redis start even if the file is missing.
  if (node.role === "primary") lines.push(["include", "replicas*.conf"]);
  return `${lines.map(([name, ...values]) => [name, ...values.map(quoted)].join(" ")).join("\n")}\n`;
}

/**
 * Resolves once Redis replies to PING. An open port is not enough, because Redis listens before it has loaded its data.
 */
async function untilRedisReady(port: number, password: string, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    if ((await sendCommand({ port, password, signal }, "PING")).startsWith("+PONG")) return;
    await sleep(PROBE_INTERVAL_MS);
  }
}

/**
 * Whether the replica has synced with its primary and is following it. False if there is no reply before `signal` is
 * aborted.
 */
export async function isReplicaInSync(
  port: number,
  password: string,
  signal: AbortSignal,
): Promise<boolean> {
  const info = await sendCommand({ port, password, signal }, "INFO replication");
  return info.includes("master_link_status:up");
}

/** Sends one command on a new connection. Returns the raw reply, or "" if there is none. */
function sendCommand(
  {
    port,
    password,
    signal,
  }: { readonly port: number; readonly password: string; readonly signal: AbortSignal },
  command: string,
): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: "127.0.0.1", signal }, () => {
      socket.write(`AUTH ${password}\r\n${command}\r\nQUIT\r\n`);
    });
    let replies = "";
    socket.setEncoding("utf8");
    socket.on("data", (chunk: string) => {
      replies += chunk;
    });
    socket.on("error", () => undefined);
    socket.on("close", () => resolve(replies.startsWith("+OK\r\n") ? replies.slice(5) : ""));
  });
}

function quoted(value: string): string {
  return `"${value.replaceAll("\\", "\\\\").replaceAll('"', '\\"')}"`;
}
