/**
 * @module
 * RedisPort over Upstash's REST API, and the only file that talks to `@upstash/redis`.
 *
 * The SDK's own retries, auto-pipelining, deserialization and telemetry are off: it retries commands that are not
 * idempotent, and puts whole commands into its error messages. So is its base64 of replies, which are text (`port.ts`):
 * decoding it costs more than the rest of reading a page.
 *
 * Invariants:
 *
 * 1. One call sends one request, except that an unknown script is sent again with its source.
 * 2. A call ends at its bound. Its request is aborted there too, except that a store which has responded so far is
 *    called without a signal (that costs a twelfth of a short call): its first request to hang keeps its connection
 *    until the work it belongs to ends.
 * 3. No command, value or store message leaves in an error: only the store's error code does (`classify-error.ts`).
 * 4. While the plan of the database allows no further commands, an isolate calls it once a second, and each call says
 *    so.
 * 5. The primary of a database serves every call that does not say `mayBeBehind`. Its own replicas may serve plain
 *    reads, however far behind they are (Upstash docs, "Consistency"). The SDK's sync token would help against that
 *    within one isolate only: it is off.
 */
import { errors, Redis } from "@upstash/redis/cloudflare";
import { type Breaker, breaker } from "../kernel/circuit-breaker.ts";
import type { Deadline } from "../kernel/deadline.ts";
import {
  isSubrequestLimit,
  type Outcome,
  SUBREQUESTS,
  UpstreamError,
  type UpstreamFault,
} from "../kernel/errors.ts";
import type { StoreTraffic } from "../kernel/store-call-counter.ts";
import { after, type Clock } from "../kernel/time.ts";
import { within } from "../kernel/timeout.ts";
import { MAX_REQUESTS, refusalOf } from "./classify-error.ts";
import plainReadSource from "./plain-read.lua";
import type { RedisArgument, RedisPort, RedisReply } from "./port.ts";
import { defineScript } from "./script.ts";

export interface UpstashDatabase {
  readonly url: string;
  readonly token: string;
  /** Reading scripts go as EVALSHA_RO there, the only form that replicas take, and else as EVALSHA. */
  readonly isReplica?: boolean;
}

/** Bound of one attempt when its caller names none. */
const ATTEMPT_TIMEOUT_MS = 1_000;

/** After Upstash has said that the plan allows no further commands, it is asked again after this time. */
const USED_UP_MS = 1_000;

/** What the SDK adds to an error of the store. */
const COMMAND_OF_SDK = ", command was: ";

/** The reads that this service sends as commands. `GET` is not among them: it has a form that only primaries take. */
const PLAIN_READS = new Set(["HGET", "HGETALL", "HMGET", "SMEMBERS", "ZCARD", "ZRANGE", "ZSCORE"]);

const readByScript = defineScript<[key: string], readonly [string, ...RedisArgument[]], RedisReply>(
  plainReadSource,
  (reply) => reply,
);

/** One database as an isolate sees it: the client and the breaker outlive requests, the port does not. */
export interface RedisDatabase {
  readonly breaker: Breaker;
  /** Whether the plan allowed no further commands when the store was asked last. */
  isUsedUp(): boolean;
  /** A port for one request. */
  port(request: { readonly traffic: StoreTraffic; readonly deadline: Deadline }): RedisPort;
}

export function upstashDatabase(
  { url, token, isReplica = false }: UpstashDatabase,
  clock: Clock,
): RedisDatabase {
  const guard = breaker();
  let usedUpUntilMs = 0;
  /** Read by the SDK in the same synchronous turn in which `exec` sets it. */
  let timeoutMs = ATTEMPT_TIMEOUT_MS;
  const options = {
    url,
    token,
    retry: { retries: 0 },
    enableAutoPipelining: false,
    automaticDeserialization: false,
    responseEncoding: false,
    enableTelemetry: false,
    readYourWrites: false,
  } as const;
  const client = new Redis(options);
  const abortingClient = new Redis({ ...options, signal: () => AbortSignal.timeout(timeoutMs) });
  const exec = (command: [string, ...RedisArgument[]], boundMs: number): Promise<RedisReply> => {
    if (!guard.isSuspect()) return within(after, boundMs, client.exec<RedisReply>(command));
    timeoutMs = boundMs;
    return abortingClient.exec<RedisReply>(command);
  };

  const send = async (args: readonly RedisArgument[], boundMs: number): Promise<RedisReply> => {
    const nowMs = clock();
    if (nowMs < usedUpUntilMs) throw failure("refused", "not_applied", MAX_REQUESTS);
    if (!guard.admits(nowMs)) throw notSent("circuit_open");
    try {
      const [name, ...rest] = args;
      const reply = await exec([String(name), ...rest], boundMs);
      guard.succeeded();
      return reply;
    } catch (error) {
      const failure = failureOf(error);
      if (failure.storeCode !== SUBREQUESTS) guard.failed(failure.fault, boundMs, clock());
      if (failure.storeCode === MAX_REQUESTS) usedUpUntilMs = clock() + USED_UP_MS;
      throw failure;
    }
  };

  return {
    breaker: guard,
    isUsedUp: () => clock() < usedUpUntilMs,
    port({ traffic, deadline }) {
      const call = (args: readonly RedisArgument[], wantedMs = ATTEMPT_TIMEOUT_MS) =>
        traffic.run("redis", () => {
          // Node's AbortSignal takes whole milliseconds only, and a clock may give fractions.
          const boundMs = Math.floor(Math.min(wantedMs, deadline.remainingMs()));
          return boundMs > 0 ? send(args, boundMs) : Promise.reject(notSent("timeout"));
        });
      const port: RedisPort = {
        command(args, options) {
          const [name, key, ...rest] = args;
          if (isReplica || options?.mayBeBehind || key === undefined) {
            return call(args, options?.timeoutMs);
          }
          if (PLAIN_READS.has(name)) return readByScript(port, [String(key)], args, options);
          return call(name === "GET" ? ["GETEX", key, ...rest] : args, options?.timeoutMs);
        },
        async script(script, keys, args, options) {
          const suffix = script.isReadOnly && isReplica ? "_RO" : "";
          const rest = [keys.length, ...keys, ...args];
          try {
            return await call([`EVALSHA${suffix}`, script.sha1, ...rest], options?.timeoutMs);
          } catch (error) {
            if (!(error instanceof UpstreamError) || error.storeCode !== "NOSCRIPT") throw error;
            return await call([`EVAL${suffix}`, script.source, ...rest], options?.timeoutMs);
          }
        },
      };
      return port;
    },
  };
}

function notSent(fault: UpstreamFault): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault, outcome: "not_applied" });
}

function failureOf(error: unknown): UpstreamError {
  if (isSubrequestLimit(error)) return failure("refused", "not_applied", SUBREQUESTS);
  if (error instanceof errors.UpstashJSONParseError) return failure("garbage", "unknown");
  if (error instanceof errors.UpstashError) {
    const refusal = refusalOf(error.message.split(COMMAND_OF_SDK, 1)[0] ?? "");
    if (refusal === null) return failure("unreachable", "unknown");
    return failure("refused", refusal.outcome, refusal.storeCode);
  }
  const isTimeout = error instanceof Error && error.name === "TimeoutError";
  return failure(isTimeout ? "timeout" : "unreachable", "unknown");
}

function failure(fault: UpstreamFault, outcome: Outcome, storeCode?: string): UpstreamError {
  return new UpstreamError({
    dependency: "redis",
    fault,
    outcome,
    ...(storeCode === undefined ? {} : { storeCode }),
  });
}
