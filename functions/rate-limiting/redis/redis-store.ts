/**
 * @module
 * The limiter's store in Redis. Maps each step to its script, encodes the arguments and decodes the reply.
 *
 * Long because it implements one interface, with an encoder and a decoder for each step.
 */

import type { Expired } from "../../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import {
  type CallOf,
  type ExpectedPolicy,
  KEYS_PER_SCAN,
  LEVEL_TTL_MS_MIN,
  type LevelRules,
  type Rate,
  type ReplyOf,
  type Settle,
  type SettleReply,
  type StepName,
} from "../../../shared/protocols/rate-limiting/store-operations.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { evenIfFull } from "../../../shared/redis/even-if-full.ts";
import type {
  RedisArgument,
  RedisCallOptions,
  RedisPort,
  RedisReply,
} from "../../../shared/redis/port.ts";
import { withReplacements } from "../../../shared/redis/replacements.ts";
import {
  expired,
  integer,
  list,
  MalformedReply,
  nullable,
  text,
} from "../../../shared/redis/reply.ts";
import { scanKeys } from "../../../shared/redis/scan.ts";
import { defineScript, joinedSource, type RunScript } from "../../../shared/redis/script.ts";
import { withTuples } from "../../../shared/redis/tuples.ts";
import { type LimitStore, type OnStored, timeoutOptions, WrongGuess } from "../context.ts";
import bucketSource from "./bucket-state.lua";
import deletePolicySource from "./delete-policy.lua";
import expectedPolicySource from "./expected-policy.lua";
import fixedWindowSource from "./fixed-window.lua";
import gcraSource from "./gcra.lua";
import verdictSource from "./gcra-decision.lua";
import levelSource from "./gcra-state.lua";
import { type LimitSpace, limitKeys } from "./keys.ts";
import putPolicySource from "./put-policy.lua";
import quotaSource from "./quota.lua";
import readPoliciesSource from "./read-policies.lua";
import readWindowsSource from "./read-windows.lua";
import resetSource from "./reset.lua";
import settleSource from "./settle.lua";
import settleBucketSource from "./settle-bucket.lua";
import settleCounterSource from "./settle-counter.lua";
import settleLevelSource from "./settle-gcra.lua";
import slidingWindowSource from "./sliding-window.lua";
import tokenBucketSource from "./token-bucket.lua";

/**
 * Steps that run even when Redis is full. `reset` and `deletePolicy` free space. `writePolicy` precedes the checks of a
 * caller that has a definition, and the number of policies is limited.
 */
const STEPS_ALLOWED_WHEN_FULL: readonly StepName[] = ["reset", "deletePolicy", "writePolicy"];

export function redisStore(redis: RedisPort, space: LimitSpace): LimitStore {
  const storeWith = (guess: Target["guess"]): LimitStore => ({
    dependency: "redis",
    run(step, call, timeout) {
      const isRead = "charges" in call && call.charges === false;
      const port = isRead || STEPS_ALLOWED_WHEN_FULL.includes(step) ? evenIfFull(redis) : redis;
      return STEPS[step](call, { redis: port, space, guess, options: timeoutOptions(timeout) });
    },
    expecting: (expected, onStored) => storeWith({ expected, onStored }),
    async declaration(name, timeout) {
      const options = { ...timeoutOptions(timeout), mayBeBehind: true } as const;
      const command = ["HMGET", limitKeys(space).defined, name, `${name} declared`] as const;
      const [revision, declared] = list(await redis.command(command, options));
      const definitionRevision = integer(revision ?? 0);
      // An older version may have raised the revision without replacing the declaration.
      const [, ofRevision, definition] = /^(\d+) (.*)$/.exec(text(declared ?? "")) ?? [];
      const isCurrent = Number(ofRevision) === definitionRevision;
      return { definitionRevision, declared: isCurrent ? definition : undefined };
    },
  });
  return storeWith(null);
}

interface Target {
  readonly redis: RedisPort;
  readonly space: LimitSpace;
  readonly options: RedisCallOptions;
  readonly guess: { readonly expected: ExpectedPolicy; readonly onStored: OnStored } | null;
}

type StepRunner<Name extends StepName> = (
  call: CallOf<Name>,
  target: Target,
) => Promise<ReplyOf<Name>>;

type Run<Reply> = RunScript<string[], RedisArgument[], Reply>;

/** @param encodeCall returns the script's KEYS and ARGV */
function script<Name extends StepName>(
  run: Run<ReplyOf<Name>>,
  encodeCall: (call: CallOf<Name>, space: LimitSpace) => readonly [string[], RedisArgument[]],
): StepRunner<Name> {
  return (call, { redis, space, options }) => run(redis, ...encodeCall(call, space), options);
}

function fromList<Reply>(decode: (reply: readonly RedisReply[]) => Reply) {
  return (reply: RedisReply): Reply => decode(list(reply));
}

/** A script that decides a check. It must start with expected-policy.lua, which verifies a guessed policy. */
function checkScript<Name extends StepName>(
  run: Run<readonly RedisReply[]>,
  encodeCall: (call: CallOf<Name>) => readonly [string[], RedisArgument[]],
  decode: (reply: readonly RedisReply[]) => ReplyOf<Name>,
): StepRunner<Name> {
  return async (call, { redis, space, options, guess }) => {
    const [keys, args] = encodeCall(call);
    if (guess === null) {
      const reply = await run(redis, keys, [...args, ""], options);
      return decodeWriteReply(() => decode(reply));
    }
    const { name, since, definition, timeZone } = guess.expected;
    // Only the names of counters and buckets depend on `since`.
    const expected = `${name} ${"checks" in call ? "*" : since} ${definition} ${timeZone}`;
    const reply = await run(
      redis,
      [...keys, limitKeys(space).policies],
      [...args, expected],
      options,
    );
    await guess.onStored(decodeWriteReply(() => text(reply.at(-1))) || null);
    if (reply[0] === "other_policy") throw new WrongGuess();
    return decodeWriteReply(() => decode(reply.slice(0, -1)));
  };
}

/**
 * Decodes the reply to a check. A malformed reply has the outcome `unknown`, because the check may have been counted.
 */
function decodeWriteReply<Result>(decode: () => Result): Result {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof MalformedReply)) throw error;
    throw new UpstreamError({ dependency: "redis", fault: "garbage", outcome: "unknown" });
  }
}

const LEVEL_SOURCE = joinedSource(quotaSource, levelSource, verdictSource);

const GCRA_SOURCE: string = withClock(withTuples(LEVEL_SOURCE, gcraSource));

const STEPS: { readonly [Name in StepName]: StepRunner<Name> } = {
  judgeLevels: checkScript<"judgeLevels">(
    defineScript(joinedSource(expectedPolicySource, GCRA_SOURCE), list),
    ({ checks, charges }) => [
      checks.flatMap(({ level, aliases }) => [level, ...aliases]),
      [
        ...checks.flatMap((check) => [...encodeRules(check), check.cost]),
        LEVEL_TTL_MS_MIN,
        typeof charges === "object" ? `${charges.id} ${charges.ttlMs}` : Number(charges),
      ],
    ],
    (reply) => decodeCorrection(reply) ?? decodeLevelResults(reply),
  ),
  fixedWindow: checkScript<"fixedWindow">(
    defineScript(joinedSource(expectedPolicySource, fixedWindowSource), list),
    ({ counter, limit, windowMs, cost }) => [[counter], [limit, windowMs, cost]],
    ([allowedFlag, used]) => ({ allowed: integer(allowedFlag) === 1, used: integer(used) }),
  ),
  slidingWindow: checkScript<"slidingWindow">(
    defineScript(joinedSource(expectedPolicySource, slidingWindowSource), list),
    ({ counter, previous, limit, windowMs, cost, nowMs }) => [
      [counter, previous],
      [limit, windowMs, cost, nowMs % windowMs],
    ],
    ([allowedFlag, used, before]) => {
      return {
        allowed: integer(allowedFlag) === 1,
        used: integer(used),
        usedBefore: integer(before),
      };
    },
  ),
  tokenBucket: checkScript<"tokenBucket">(
    defineScript(joinedSource(expectedPolicySource, bucketSource, tokenBucketSource), list),
    ({ bucket, limit, windowMs, burst, nowMs, cost, base = 0 }) => [
      [bucket],
      [limit, windowMs, burst, nowMs, cost, base],
    ],
    ([allowedFlag, tokens, at]) => {
      return {
        allowed: integer(allowedFlag) === 1,
        tokens: integer(tokens),
        refilledAtMs: integer(at),
      };
    },
  ),
  settleLevel: script<"settleLevel">(
    defineScript(
      withClock(LEVEL_SOURCE, settleSource, settleLevelSource),
      fromList(
        (reply) =>
          decodeCorrection(reply) ??
          decodeSettlement(reply, ([limit = 0, ...facts]) => {
            const { allowed, ...rest } = decodeResult(facts);
            return { allowed, limit, ...rest };
          }),
      ),
    ),
    (call) => [
      [call.operation, call.level, ...call.aliases],
      [...encodeOperation(call), LEVEL_TTL_MS_MIN, ...encodeRules(call), call.ends, call.units],
    ],
  ),
  settleCounter: script<"settleCounter">(
    defineScript(
      withClock(settleSource, settleCounterSource),
      fromList((reply) =>
        decodeSettlement(reply, ([limit = 0, nowMs = 0, used = 0, usedBefore = 0]) => {
          return { limit, nowMs, used, usedBefore };
        }),
      ),
    ),
    (call) => [
      [call.operation, call.counter, ...(call.previous === undefined ? [] : [call.previous])],
      [...encodeOperation(call), call.limit, call.windowMs, call.nowMs, call.units],
    ],
  ),
  settleBucket: script<"settleBucket">(
    defineScript(
      withClock(bucketSource, settleSource, settleBucketSource),
      fromList((reply) =>
        decodeSettlement(reply, ([limit = 0, nowMs = 0, tokens = 0, refilledAtMs = 0]) => {
          return { limit, nowMs, tokens, refilledAtMs };
        }),
      ),
    ),
    (call) => [
      [call.operation, call.bucket],
      [
        ...encodeOperation(call),
        call.limit,
        call.windowMs,
        call.burst,
        call.nowMs,
        call.units,
        call.base ?? 0,
      ],
    ],
  ),
  async scanCounts({ prefix, part }, { redis, options }) {
    const scan = { from: part, glob: `${prefix}*`, count: KEYS_PER_SCAN };
    const { keys, next } = await scanKeys(redis, scan, options);
    return { names: keys, next: next === null ? null : { part: next, after: "" } };
  },
  readWindows: script<"readWindows">(
    defineScript(
      readWindowsSource,
      fromList((reply) =>
        reply.map((stored) => {
          const [value, refilledAtMs] = list(stored).map(integer);
          if (value === undefined) return null;
          return refilledAtMs === undefined ? value : { tokens: value, refilledAtMs };
        }),
      ),
    ),
    ({ checks, areBuckets }) => [checks.map(({ name }) => name), [Number(areBuckets)]],
  ),
  reset: script<"reset">(
    defineScript(
      withClock(resetSource),
      fromList((reply) => (reply[0] === "reset" ? { kind: "reset" } : expired(reply))),
    ),
    ({ operation, counts, expiresAtMs, answerUntilMs }) => [
      [operation, ...counts],
      [expiresAtMs, answerUntilMs],
    ],
  ),
  writePolicy: script<"writePolicy">(
    defineScript(withClock(withReplacements(putPolicySource)), fromList(decodePutPolicy)),
    (call, space) => {
      const { operation, name, definition, continuity, policiesMax, expiresAtMs } = call;
      const { policies, revision, former, defined } = limitKeys(space);
      const rest = [call.answerUntilMs, call.timeZone, call.definitionRevision ?? ""];
      return [
        [operation, policies, revision, former(name), defined],
        [name, definition, continuity, policiesMax, expiresAtMs, ...rest],
      ];
    },
  ),
  deletePolicy: script<"deletePolicy">(
    defineScript(
      withClock(deletePolicySource),
      fromList((reply) => (reply[0] === "deleted" ? { kind: "deleted" } : expired(reply))),
    ),
    ({ operation, name, expiresAtMs, answerUntilMs }, space) => {
      const { policies, former, defined } = limitKeys(space);
      return [
        [operation, policies, former(name), defined],
        [name, expiresAtMs, answerUntilMs],
      ];
    },
  ),
  readPolicies: script<"readPolicies">(
    defineScript(
      readPoliciesSource,
      fromList((reply) =>
        chunk(reply, 4).map(([name, policy, defined, declared]) => ({
          name: text(name),
          text: text(policy),
          definitionRevision: integer(defined),
          declared: text(declared),
        })),
      ),
    ),
    ({ name }, space) => {
      const { policies, defined } = limitKeys(space);
      return [[policies, defined], [name]];
    },
  ),
  async policyTexts({ names, mayBeBehind }, { redis, space, options }) {
    const command = ["HMGET", limitKeys(space).policies, ...names] as const;
    const reply = await redis.command(command, { ...options, ...(mayBeBehind && { mayBeBehind }) });
    return list(reply).map((item) => nullable(item, text));
  },
};

function encodeRules({ rate, periods, extraTtlMs = 0, aliases }: LevelRules): RedisArgument[] {
  const { revision, since = 0, limit, windowMs, burst } = rate;
  const quota = periods ? [extraTtlMs, ...periods].join(" ") : "";
  return [revision, since, limit, windowMs, burst, quota, aliases.length];
}

function encodeOperation({
  expiresAtMs,
  answerUntilMs,
  fingerprint,
  nonce,
}: Settle): RedisArgument[] {
  return [expiresAtMs, answerUntilMs, fingerprint, nonce];
}

/**
 * Decodes the correction (`clock` or `stale`) that a level script returns instead of a result. Returns null for any
 * other reply.
 */
function decodeCorrection([kind, ...facts]: readonly RedisReply[]) {
  if (kind === "clock") return { kind, storeNowMs: integer(facts[0]) } as const;
  if (kind !== "stale") return null;
  return { kind, newer: chunk(facts.map(integer), 4).map(decodeRate) } as const;
}

function decodeRate([
  revision = 0,
  limit = 0,
  windowMs = 0,
  burst = 0,
]: readonly number[]): Rate | null {
  return revision === 0 ? null : { revision, limit, windowMs, burst };
}

function decodeLevelResults([
  kind,
  allowed,
  ...facts
]: readonly RedisReply[]): ReplyOf<"judgeLevels"> {
  if (kind !== "judged") throw new MalformedReply();
  const verdicts = chunk(facts.map(integer), 4).map(decodeResult);
  return { kind, allowed: integer(allowed) === 1, verdicts };
}

function decodeResult([
  allowedFlag,
  remaining = 0,
  resetMs = 0,
  retryAfterMs = 0,
]: readonly number[]) {
  return { allowed: allowedFlag === 1, remaining, resetMs, retryAfterMs };
}

function decodeSettlement<State>(
  reply: readonly RedisReply[],
  decodeFacts: (numbers: readonly number[]) => State,
): SettleReply<State> | Expired {
  const [kind, storedResult, isReplay] = reply;
  if (kind === "mismatch") return { kind: "idempotency_mismatch" };
  if (kind !== "settled") return expired(reply);
  const [units = 0, ...numbers] = text(storedResult).split(" ").map(integer);
  return { kind, units, facts: decodeFacts(numbers), isReplay: integer(isReplay) === 1 };
}

function decodePutPolicy(reply: readonly RedisReply[]): ReplyOf<"writePolicy"> {
  const [kind, defined, replacements, policy] = reply;
  switch (kind) {
    case "created":
    case "changed":
    case "unchanged":
    case "differs":
      return {
        kind,
        text: text(policy),
        definitionRevision: integer(defined),
        replacements: integer(replacements),
      };
    case "too_many":
      return { kind };
    default:
      return expired(reply);
  }
}

function chunk<Item>(items: readonly Item[], size: number): Item[][] {
  const length = Math.ceil(items.length / size);
  return Array.from({ length }, (_, i) => items.slice(size * i, size * (i + 1)));
}
