/**
 * @module
 * `<data>/stack.json` holds the addresses and tokens of a running local stack, so that other programs can find it.
 *
 * 1. The file exists, with mode 0600, from the moment all processes are ready until the stack stops.
 * 2. It is replaced atomically within 2 s of a process getting a new pid.
 * 3. A killed stack leaves the file behind, so a reader must check that `pid` is alive. `readStack` does this.
 */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { tryReadJson, writeStateFile } from "../command-support/state-file.ts";

export interface StackRedis {
  /** `main`, `node-1`, `shard-1-primary`, `shard-1-replica-1`, … */
  readonly id: string;
  /** Base URL of its Upstash REST endpoint (redis-http). */
  readonly url: string;
  /** Bearer token of `url`, and password of the RESP port. */
  readonly token: string;
  /** RESP port of the real redis-server on 127.0.0.1. */
  readonly port: number;
  /** The pid of the redis-server, or its last known pid while it is down. */
  readonly pid: number;
}

export interface StackShard {
  readonly id: string;
  readonly primary: StackRedis;
  readonly replicas: readonly StackRedis[];
}

export interface StackPostgres {
  /** The value of DATABASE_URL. */
  readonly url: string;
  /** The Neon HTTP endpoint behind `url`. */
  readonly sqlUrl: string;
}

export interface StackFile {
  /** Base URL of the Worker. */
  readonly url: string;
  /** API key with every scope; also the bearer token of `faults.url`. */
  readonly key: string;
  /** The tenant whose data the key can access. */
  readonly tenant: string;
  /** The supervisor's pid. */
  readonly pid: number;
  /**
   * Base URLs of the Worker's isolates, starting with `url`. Each has its own caches, and all share the same Durable
   * Objects.
   */
  readonly isolates: readonly string[];
  /** The workerd process or, under `wrangler dev`, the wrangler process that started it. */
  readonly worker: { readonly pid: number };
  readonly redis: {
    readonly main: StackRedis;
    /** Three voters, then a spare. Empty with `--single-database`. */
    readonly nodes: readonly StackRedis[];
    /** Three primary-replica pairs, then a spare shard that can join. Empty with `--single-database`. */
    readonly shards: readonly StackShard[];
  };
  /** Null if Postgres is not installed. */
  readonly postgres: StackPostgres | null;
  /** Base URL of the control endpoint for faults and processes. */
  readonly faults: { readonly url: string };
}

function stackFilePath(dataDir: string): string {
  return join(dataDir, "stack.json");
}

/** Returns the stack that is running on this data folder, or `null` if there is none. */
export function readStack(dataDir: string): StackFile | null {
  const stack = tryReadJson<StackFile>(stackFilePath(dataDir));
  return stack !== null && isAlive(stack.pid) ? stack : null;
}

export function writeStackFile(dataDir: string, stack: StackFile): void {
  mkdirSync(dataDir, { recursive: true });
  writeStateFile(stackFilePath(dataDir), stack);
}

export function removeStackFile(dataDir: string): void {
  rmSync(stackFilePath(dataDir), { force: true });
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // The process exists, but belongs to another user.
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}
