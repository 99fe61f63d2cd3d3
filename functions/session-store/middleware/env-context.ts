import { isOrigin, parseOrigins } from "../../../shared/config/origins.ts";
import {
  jsonSetting,
  requiredSettingError,
  valueOrNull,
  type WorkerEnv,
} from "../../../shared/config/read-binding.ts";
import { SESSION_SECRETS, type SessionSecret } from "../../../shared/config/session-settings.ts";
import { partNames } from "../../../shared/config/split-variables.ts";
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";
import { tracer } from "../../../shared/kernel/trace-hook.ts";
import { monitoringHook } from "../../http/hono/monitoring-hook.ts";
import { honoEnv } from "../../runtime/assert-env.ts";
import { appRedis, logAndReturn } from "../../runtime/main-redis.ts";
import { newId } from "../../runtime/new-id.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import { perEnv } from "../../runtime/shared-env.ts";
import type { SessionAccess } from "../context.ts";
import { SESSION_POLICY } from "../lifetime-policy.ts";
import type { Exchange } from "./exchange.ts";

/** Returns `SESSION_ORIGINS`, parsed once per isolate. */
export const envOrigins: (env: WorkerEnv) => readonly string[] =
  /* @__PURE__ */ perEnv(readOrigins);

function readOrigins(env: WorkerEnv): readonly string[] {
  const parts = partNames("SESSION_ORIGINS").map((name): unknown => Reflect.get(env, name) ?? "");
  const origins = parseOrigins(parts.join(" "));
  if (parts.every((part) => typeof part === "string") && origins.every(isOrigin)) return origins;
  throw logAndReturn(
    reportMistake(
      new NotConfigured(
        "SESSION_ORIGINS must be a string of origins like https://host, without *. Admit others with the options `origins` or `allowOrigin`.",
      ),
    ),
  );
}

/** The longest time that a request waits for its session, unless the app sets `deadlineMs`. */
const DEADLINE_MS = 2_000;
/** The deadline for work that runs after the response. The platform cancels such work after 30 s. */
const BACKGROUND_DEADLINE_MS = 10_000;

/**
 * Minimum `deadlineMs`. A write expires 100 ms before its deadline, so a shorter deadline would leave it almost no
 * time.
 */
const DEADLINE_MS_MIN = 200;
const DEADLINE_MS_MAX = 10_000;

export function checkDeadline(deadlineMs: unknown): void {
  if (deadlineMs === undefined) return;
  if (
    typeof deadlineMs === "number" &&
    deadlineMs >= DEADLINE_MS_MIN &&
    deadlineMs <= DEADLINE_MS_MAX
  )
    return;
  throw reportMistake(
    new RangeError(
      `\`deadlineMs\` must be a number from ${DEADLINE_MS_MIN} to ${DEADLINE_MS_MAX}, not ${String(deadlineMs)}`,
    ),
  );
}

/**
 * Builds the session context from the Worker's `env`: `UPSTASH_REDIS_REST_URL`, `UPSTASH_REDIS_REST_TOKEN`,
 * `SESSION_SECRETS` and, if several apps share the database, `INSTANCE`.
 *
 * @throws NotConfigured
 */
export function contextFromEnv(exchange: Exchange): SessionAccess {
  try {
    return buildContext(exchange);
  } catch (error) {
    monitoringHook.tell?.(exchange, { operation: "session-store.middleware-read", error });
    throw error;
  }
}

function buildContext(exchange: Exchange): SessionAccess {
  const env = honoEnv(exchange);
  const connection = appRedis(env);
  const { instance, forWork } = connection;
  const stores = forWork(Math.ceil(exchange.deadlineMs ?? DEADLINE_MS));
  tracer.count?.(stores.traffic);
  return {
    ...stores,
    instance,
    cacheKey: connection,
    secrets: readSecrets(env),
    policy: SESSION_POLICY,
    newId,
    afterReply: (work) => exchange.executionCtx.waitUntil(work(forWork(BACKGROUND_DEADLINE_MS))),
  };
}

type Secrets = readonly [SessionSecret, ...SessionSecret[]];

/** The signing secrets, parsed once per isolate. */
const readSecrets = /* @__PURE__ */ perEnv((env): Secrets => {
  const setting = jsonSetting({ ...env }, "SESSION_SECRETS", SESSION_SECRETS);
  const secrets = valueOrNull(setting);
  if (secrets === null) throw logAndReturn(new NotConfigured(requiredSettingError(setting) ?? ""));
  return secrets;
});
