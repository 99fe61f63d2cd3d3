/**
 * @module
 * Sets up `@upstash/ratelimit` for a long-lived isolate, and translates its failures.
 */

import { Ratelimit } from "@upstash/ratelimit";
import { Redis } from "@upstash/redis/cloudflare";
import { readMainRedis } from "../../../shared/config/main-redis.ts";
import type { WorkerEnv } from "../../../shared/config/read-binding.ts";
import {
  isSubrequestLimit,
  SUBREQUEST_LIMIT_CODE,
  UpstreamError,
} from "../../../shared/kernel/errors.ts";
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";
import { logProviderError } from "../../../shared/kernel/store-calls/provider-errors.ts";
import { classifyRedisError, isRecognized } from "../../../shared/redis/classify-error.ts";
import { COMMAND_SEPARATOR, SDK_OPTIONS } from "../../../shared/redis/rest-api.ts";
import { logAndReturn, PLATFORM } from "../../runtime/main-redis.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import type { SdkConfig, SdkLimiter } from "./options.ts";

/** The SDK's own default is 5 seconds. */
const TIMEOUT_MS = 2_000;
const ABORT_DELAY_MS = 1_000;
const BLOCKED_CALLERS_MAX = 10_000;

/** The SDK removes a blocked caller only when that caller returns, so a plain `Map` grows with every address of a flood. */
export class BlockedCallers extends Map<string, number> {
  override set(identifier: string, untilMs: number): this {
    super.set(identifier, untilMs);
    const oldest = this.size > BLOCKED_CALLERS_MAX ? this.keys().next().value : undefined;
    if (oldest !== undefined) this.delete(oldest);
    return this;
  }
}

/**
 * A client that concurrent requests can share. `Ratelimit` stops waiting at its timeout but leaves the request open, so
 * the client aborts it a little later.
 *
 * @param timeoutMs the timeout of the `Ratelimit`, or 0 for none
 */
export function sdkRedis(
  { url, token }: { readonly url: string; readonly token: string },
  timeoutMs: number = TIMEOUT_MS,
): Redis {
  const signal = () => AbortSignal.timeout(Math.ceil(timeoutMs) + ABORT_DELAY_MS);
  return new Redis({ url, token, ...SDK_OPTIONS, ...(timeoutMs > 0 && { signal }) });
}

/** @throws NotConfigured if `env` names no Redis database */
export function createRatelimit(env: WorkerEnv, config: SdkConfig): SdkLimiter {
  const { redis, faults } = readMainRedis({ ...env });
  if (redis === null) throw reportMistake(logAndReturn(new NotConfigured(faults.redis ?? "")));
  return new Ratelimit({
    ...config,
    redis: sdkRedis(redis, config.timeout),
    timeout: config.timeout ?? TIMEOUT_MS,
    ephemeralCache: config.ephemeralCache ?? new BlockedCallers(),
  });
}

/**
 * Whether the instance has `enableProtection`, which the SDK's types hide. All instances share one cache of denied
 * values, so an instance without protection would otherwise reject a country or user agent for a minute after another
 * instance has denied it.
 */
export function usesDenyLists(limiter: SdkLimiter): boolean {
  return Reflect.get(limiter, "enableProtection") !== false;
}

export function timeoutError(): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
}

/**
 * Keeps only the error code: the SDK's messages contain the command, and so the caller's id.
 *
 * @param privateValues the values that the SDK was given, which are masked if the error is logged
 */
export function toUpstreamError(
  error: unknown,
  privateValues: readonly unknown[] = [],
): UpstreamError {
  if (error instanceof UpstreamError) return error;
  const [message = "", ...command] = getRedisMessage(error).split(COMMAND_SEPARATOR);
  const rejection = isSubrequestLimit(error)
    ? ({ storeCode: SUBREQUEST_LIMIT_CODE, outcome: "not_applied" } as const)
    : classifyRedisError(message);
  if (message !== "" && !isRecognized(rejection)) {
    const provider = "The Redis database of upstashRateLimit";
    logProviderError(
      { provider, text: message, privateValues: [...privateValues, ...command] },
      PLATFORM.clock(),
    );
  }
  return rejection === null
    ? new UpstreamError({ dependency: "redis", fault: "unreachable", outcome: "unknown" })
    : new UpstreamError({ dependency: "redis", fault: "refused", ...rejection });
}

/** Checks the error's name instead of its class, because the user's instance may come from another copy of the SDK. */
function getRedisMessage(error: unknown): string {
  const isFromRedis = error instanceof Error && error.name === "UpstashError";
  return isFromRedis ? error.message.replace(/^Command failed: /, "") : "";
}
