import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import { storeTraffic } from "../../../../shared/kernel/store-calls/store-traffic.ts";
import type { PostgresPort, PostgresRow } from "../../../../shared/postgres/port.ts";
import type { RedisArgument, RedisPort } from "../../../../shared/redis/port.ts";
import { stripLua } from "../../../../shared/redis/strip-lua.ts";
import fillSource from "../../redis/fill.lua";
import leaseSource from "../../redis/lease.lua";
import type { CacheStores } from "../../stores.ts";
import type { CallOutcome, Schedule } from "./schedule.ts";

const LEASE_SCRIPT = stripLua(leaseSource);
const FILL_SCRIPT = stripLua(fillSource);

export interface RealStores {
  readonly redis: RedisPort;
  readonly postgres: PostgresPort;
}

/** Grants never expire by the Redis clock during a run. Only the `age` event ages them. */
export const GRANT_TTL_MS = 3_600_000;

/** The deadline of writes, by the real clock. A run takes milliseconds. */
const DEADLINE_MS = 10_000;

export interface SteppingOptions {
  readonly real: RealStores;
  readonly schedule: Schedule;
  /** Called for every call to a store. */
  readonly onCall: (label: string) => void;
  /** Called for every write that Postgres has processed, even if its sender never gets the reply. */
  readonly onWrite: (row: PostgresRow | undefined) => void;
  /** Called for every grant that a reader gets. */
  readonly onGrant: (token: string, grant: string) => void;
}

/** The stores for one actor: each call is a step of the schedule. */
export function steppingStores(
  { real, schedule, onCall, onWrite, onGrant }: SteppingOptions,
  actor: string,
): CacheStores {
  const startedMs = Date.now();
  const step = <Result>(label: string, call: () => Promise<Result>) =>
    schedule.step(actor, label, () => {
      onCall(label);
      return call();
    });
  const lease: RedisPort["script"] = async (script, keys, args) => {
    const asked = () => real.redis.script(script, keys, withoutTime(args));
    const reply = await step("lease", asked);
    const [kind, grant] = Array.isArray(reply) ? reply : [];
    if (kind === "granted") onGrant(String(args[0]), String(grant));
    return reply;
  };
  return {
    traffic: storeTraffic(() => 0),
    attempts: {
      deadline: { expiresAtMs: startedMs + DEADLINE_MS, remainingMs: () => DEADLINE_MS },
      clock: () => startedMs,
      random: () => 0.5,
      // No pause is needed, because the schedule can delay the next step arbitrarily.
      sleep: async () => {},
    },
    redis: {
      command: (args) => step(args[0], () => real.redis.command(args)),
      script: (script, keys, args) =>
        script.source === LEASE_SCRIPT
          ? lease(script, keys, args)
          : step(script.source === FILL_SCRIPT ? "fill" : "script", () =>
              real.redis.script(script, keys, args),
            ),
    },
    postgres: {
      query: (text, parameters) =>
        step(labelOf(text), async () => {
          const rows = await real.postgres.query(text, parameters);
          if (text.includes("edge_kv_items_write")) onWrite(rows[0]);
          return rows;
        }),
    },
  };
}

function labelOf(statement: string): string {
  if (statement.includes("edge_kv_items_write")) return "write";
  return statement.startsWith("WITH") ? "settle" : "load";
}

/** Replaces the times in the arguments of `lease.lua`, so that a grant ages only through the `age` event. */
function withoutTime([
  token = "",
  ,
  ,
  mode = "",
  ,
  cursor = "",
]: readonly RedisArgument[]): RedisArgument[] {
  return [token, GRANT_TTL_MS, GRANT_TTL_MS, mode, GRANT_TTL_MS, cursor];
}

/**
 * The error that an actor receives. It makes the actor retry a write or a lease request, and abandon any other Redis
 * call.
 */
export function errorOf(label: string, fate: CallOutcome): UpstreamError {
  if (label === "write") {
    return new UpstreamError({ dependency: "postgres", fault: "timeout", outcome: "unknown" });
  }
  const outcome = fate === "lost" ? "not_applied" : "unknown";
  const fault = label === "lease" ? "timeout" : "circuit_open";
  return new UpstreamError({ dependency: "redis", fault, outcome });
}
