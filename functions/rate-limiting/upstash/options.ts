/** @module The options of `upstashRateLimit`. */
import type { Ratelimit, RatelimitConfig } from "@upstash/ratelimit";
import type { Context, Env } from "hono";
import type { CallerOptions } from "../http/caller.ts";

/** A `Ratelimit` or a `MultiRegionRatelimit`, from any copy of the SDK. */
export type SdkLimiter = Pick<Ratelimit, "limit">;

type PinnedAlgorithm = ReturnType<RatelimitConfig["limiter"]>;

type AlgorithmContext = Omit<Parameters<PinnedAlgorithm["limit"]>[0], "redis"> & {
  // biome-ignore lint/suspicious/noExplicitAny: `Redis` has protected members, so no other type fits every copy of it
  redis: any;
};

type WithAnyRedis<Method> = Method extends (context: never, ...rest: infer Rest) => infer Result
  ? (context: AlgorithmContext, ...rest: Rest) => Result
  : never;

type AlgorithmMethods = { [Name in keyof PinnedAlgorithm]: WithAnyRedis<PinnedAlgorithm[Name]> };

/**
 * The compiler takes no contextual type from overloads whose type parameters differ. So in a union with the SDK's own
 * type, an algorithm that is written inline gets a typed `ctx.redis` instead of `any`.
 */
type AlgorithmOfAnySdk = { (): AlgorithmMethods; <_Unused>(): AlgorithmMethods };

/** The options of `new Ratelimit()`. Its `redis` comes from `env`, and its `timeout` defaults to 2 seconds. */
export type SdkConfig = Omit<RatelimitConfig, "redis" | "limiter"> & {
  /** The algorithm and its limit, such as `Ratelimit.slidingWindow(100, "1 m")`. It can come from your own copy of the SDK. */
  limiter: RatelimitConfig["limiter"] | AlgorithmOfAnySdk;
};

export interface MiddlewareOptions<E extends Env> extends CallerOptions<E> {
  /** The policy's name in the headers: 1 to 128 characters of `A-Z a-z 0-9 . _ ~ : @ -`. Default: `upstash`. */
  readonly name?: string | undefined;
  /** The limiter's window, which the SDK does not expose. It only sets the parameter `w` of `RateLimit-Policy`. */
  readonly windowMs?: number | undefined;
  /**
   * What happens when Redis fails or the SDK times out: `open` allows the request, `closed` responds with 503. The default
   * follows the SDK: `open` after its timeout, `closed` after an error.
   */
  readonly onError?: "open" | "closed" | undefined;
  /**
   * The units that this request consumes, rounded up: the SDK's `rate`. Default: 1. Above 1, `Retry-After` can be too early: the
   * SDK reports only its next refill or window, and not how many units that restores.
   */
  readonly cost?: (c: Context<E>) => number | Promise<number>;
  /**
   * Returns the tenant in which this request is counted, as in `rateLimit`. The SDK's identifier is then `TENANT/ID`,
   * except in `main`. It needs the variable `MULTI_TENANT`, with which a limit by `user` must name a tenant, or inherit that of a `session()`.
   */
  readonly tenant?: (
    c: Context<E>,
  ) => string | null | undefined | Promise<string | null | undefined>;
  /** A custom response to a request over the limit. The headers are added to it. */
  readonly onLimited?:
    | ((c: Context<E>, retryAfterMs: number) => Response | Promise<Response>)
    | undefined;
}

/** Uses your own `Ratelimit`. Pass `limiter`, `prefix` and the SDK's other options to its constructor, not here. */
export interface InstanceOptions<E extends Env>
  extends Partial<Record<keyof SdkConfig, undefined>> {
  /**
   * Your own instance, or a function that creates it. The function is called once per `env` object, which normally means
   * once per isolate. Sentry and OpenTelemetry pass a new one with every request, so keep your instance in a variable there.
   */
  readonly ratelimit: SdkLimiter | ((env: Context<E>["env"]) => SdkLimiter);
}

/**
 * Creates the `Ratelimit` for you, with the Redis database in `env`. It also takes the other options of `new Ratelimit()`
 * except `redis`, such as `prefix`, `analytics` and `timeout`, which defaults to 2 seconds.
 */
export interface EnvOptions extends SdkConfig {
  readonly ratelimit?: undefined;
}

/** Either `limiter` with any other options of `new Ratelimit()`, or `ratelimit`. */
export type UpstashRateLimitOptions<E extends Env> = MiddlewareOptions<E> &
  (EnvOptions | InstanceOptions<E>);
