/**
 * @module
 * The modules that typical first requests run: a rate limit, a session, a cached value, a score, a store's key, a lock.
 * `eager-compile.ts` compiles them during start-up. A module belongs here if such a request runs about half of it or more,
 * as V8's coverage shows. A missing or outdated entry only costs time.
 */

/** For each folder, the prefixes of the paths in it. */
const COMMON_PATHS: Readonly<Record<string, string>> = {
  "shared/kernel":
    "attempts batching/ bounded-cache deadline encoding/ idempotency isolate-wide json/measure-json once store-calls/ time.ts trim",
  "shared/redis": "cached-config keys pipeline reply rest-api routing script upstash",
  "shared/config":
    "config.ts databases exported-objects location-hint main-redis read-binding redis-stores session-settings signatures split-variables store-choice",
  "shared/client":
    "call/call.ts call/header-check call/write-in-doubt call/request call/routes methods/ platform/abortable platform/event-loop-lag platform/new-id platform/platform platform/sha256",
  "shared/client/patterns":
    "bloom-sstable/methods cache-aside/ distributed-lock/lock-errors distributed-lock/methods distributed-lock/with-lock key-value/methods key-value/value-codec leaderboard/ rate-limiting/constant-limit rate-limiting/fail-open",
  "functions/library": "patterns",
  "functions/runtime":
    "assert-env deps durable-object-call isolate-state keyring main-redis metrics/registry new-id wait-until",
  "functions/http":
    "client-disconnect definition-revision direct/call-endpoint direct/direct-service endpoint hono/ key-value/content- key-value/routes key-value/schema metrics/failure-cause metrics/own-calls metrics/store-time perform reply request/headers request/idempotency-key request/memory-limit request/names request/parse-body request/precondition request/principal request/reply-memory request/utf8-text",
  "functions/bloom-sstable": "http/call-store http/routes sharing-stub store-calls",
  "functions/distributed-lock": "http/request-context http/routes http/schema lock-calls",
  "functions/cache-aside":
    "custom-loader entry freshness http/custom-loader-routes http/request-context lookup redis/",
  "functions/leaderboard":
    "board-config context http/exact-numbers http/request-context http/schema http/score-routes redis/keys redis/submit score-encoding submission.ts submit-scores",
  "functions/rate-limiting":
    "blocked-cache check context exhausted-keys gcra http/caller http/middleware-response http/rate-limit-headers inline/ limiter middleware parse-definition redis/",
  "functions/session-store":
    "context cookie http/csrf http/middleware-problems lifetime-policy middleware/env- middleware/loaded-session middleware/middleware middleware/request-session read.ts record redis/keys redis/touch tenants tokens",
};

const PREFIXES = Object.entries(COMMON_PATHS).flatMap(([folder, prefixes]) =>
  prefixes.split(" ").map((prefix) => `${folder}/${prefix}`),
);

/** @param path relative to the project's root */
export function isOnCommonPath(path: string): boolean {
  return PREFIXES.some((prefix) => path.startsWith(prefix));
}
