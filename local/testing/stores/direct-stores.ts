/**
 * @module
 * Implements `RedisPort` and `PostgresPort` over direct connections, without HTTP, fault injection, outage records or
 * deadlines. For tests that make a hundred thousand calls and simulate failures themselves.
 */
import { Redis, ReplyError } from "ioredis";
import { Client } from "pg";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { PostgresPort, PostgresRow } from "../../../shared/postgres/port.ts";
import { classifyRedisError } from "../../../shared/redis/classify-error.ts";
import type { RedisArgument, RedisPort, RedisReply } from "../../../shared/redis/port.ts";
import { isErrorResponse } from "../../stack/neon-http/postgres/error.ts";
import { temporaryPostgres } from "../../stack/neon-http/test/temporary-postgres.ts";

export interface DirectRedis extends RedisPort {
  close(): void;
}

/** The ioredis error message for a command whose connection closed before the reply arrived. */
const CLOSED = "Connection is closed.";

/** Removes Upstash's `allow-key-locking` flag, which plain Redis neither supports nor needs. */
function forPlainRedis(source: string): string {
  return source
    .replace(/^#!lua flags=allow-key-locking,/, "#!lua flags=")
    .replace(/^#!lua flags=allow-key-locking/, "#!lua")
    .replace(/^#!lua flags=no-writes,allow-key-locking/, "#!lua flags=no-writes");
}

export function directRedis(port: number, password?: string): DirectRedis {
  const redis = new Redis({
    host: "127.0.0.1",
    port,
    ...(password === undefined ? {} : { password }),
    lazyConnect: false,
  });
  const call = async (name: string, args: readonly RedisArgument[]): Promise<RedisReply> => {
    try {
      return (await redis.call(name, ...args)) as RedisReply;
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      if (error.message === CLOSED)
        throw new UpstreamError({
          dependency: "redis",
          fault: "unreachable",
          outcome: "unknown",
        });
      if (!(error instanceof ReplyError)) throw error;
      const storeCode = classifyRedisError(error.message)?.storeCode ?? "";
      const outcome = "not_applied";
      throw new UpstreamError({ dependency: "redis", fault: "refused", outcome, storeCode });
    }
  };
  /** Hashes of the loaded scripts, keyed by source, because a test may have modified a script. */
  const loaded = new Map<string, string>();
  return {
    command([name, ...args]) {
      const [source, ...rest] = args;
      return call(name, name === "EVAL" ? [forPlainRedis(String(source)), ...rest] : args);
    },
    async script({ source }, keys, args) {
      const known =
        loaded.get(source) ?? String(await call("SCRIPT", ["LOAD", forPlainRedis(source)]));
      loaded.set(source, known);
      return await call("EVALSHA", [known, keys.length, ...keys, ...args]);
    },
    close: () => redis.disconnect(),
  };
}

/** Wraps a port to record the names of its plain commands. Unlike scripts, those may be served by a replica. */
export function recordCommands(redis: RedisPort) {
  const commands: string[] = [];
  const port: RedisPort = {
    command: (args, options) => {
      commands.push(args[0]);
      return redis.command(args, options);
    },
    script: redis.script,
  };
  return { port, commands };
}

/**
 * Imitates a provider that runs every script on a full database, ignores `allow-oom`, and rejects only the commands that
 * need space. Redis does that for a script without a `#!lua` line.
 */
export function rejectingOnlyWrites(redis: RedisPort): RedisPort {
  return {
    command: (...call) => redis.command(...call),
    script: (script, ...call) =>
      redis.script({ ...script, source: script.source.replace(/^#!.*/, "") }, ...call),
  };
}

export interface DirectPostgres extends PostgresPort {
  close(): Promise<void>;
}

/** Returns every value in Postgres's text format. */
const AS_TEXT = { getTypeParser: () => (text: string) => text };

/** Connects to a new, empty Postgres, which is deleted on `close`. */
export async function directPostgres(): Promise<DirectPostgres> {
  const { connectionString, dispose } = await temporaryPostgres();
  const names = { user: "local", database: "local" };
  const client = new Client({ connectionString: connectionString(names), types: AS_TEXT });
  await client.connect();
  /**
   * Names of prepared statements, keyed by their text. Parsing and planning a statement takes longer than running it.
   */
  const prepared = new Map<string, string>();
  return {
    async query(text, parameters) {
      const name = prepared.get(text) ?? `statement_${prepared.size}`;
      prepared.set(text, name);
      try {
        const { rows } = await client.query<PostgresRow>({ name, text, values: [...parameters] });
        return rows;
      } catch (error) {
        if (!isErrorResponse(error)) throw error;
        throw new UpstreamError({
          dependency: "postgres",
          fault: "refused",
          outcome: "not_applied",
          storeCode: String(error.code),
        });
      }
    },
    async close() {
      await client.end();
      await dispose();
    },
  };
}
