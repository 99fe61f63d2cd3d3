import type { Context } from "hono";
import { isOrigin, parseOrigins } from "../../../shared/config/origins.ts";
import {
  jsonSetting,
  requiredSettingError,
  valueOrNull,
  type WorkerEnv,
} from "../../../shared/config/read-binding.ts";
import { SESSION_SECRETS, type SessionSecret } from "../../../shared/config/session-settings.ts";
import { partNames } from "../../../shared/config/split-variables.ts";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { tracer } from "../../../shared/kernel/trace-hook.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import { getExecutionContext } from "../../http/hono/execution-context.ts";
import { monitoringHook } from "../../http/hono/monitoring-hook.ts";
import { NotConfigured } from "../../http/problems/not-configured.ts";
import { appRedis, logAndReturn } from "../../runtime/middleware-redis.ts";
import { newId } from "../../runtime/new-id.ts";
import type { SessionAccess } from "../context.ts";
import { SESSION_POLICY } from "../lifetime-policy.ts";

const originsByEnv = new WeakMap<WorkerEnv, readonly string[]>();

/** Returns `SESSION_ORIGINS`, parsed once per isolate. As in the HTTP routes, a malformed list allows no origin. */
export function envOrigins(env: WorkerEnv): readonly string[] {
  const origins = originsByEnv.get(env) ?? readOrigins(env);
  originsByEnv.set(env, origins);
  return origins;
}

function readOrigins(env: WorkerEnv): readonly string[] {
  const parts = partNames("SESSION_ORIGINS").map((name): unknown => Reflect.get(env, name) ?? "");
  const origins = parseOrigins(parts.join(" "));
  if (parts.every((part) => typeof part === "string") && origins.every(isOrigin)) return origins;
  warnOnce(
    "SESSION_ORIGINS is ignored: it must be a string of origins like https://host, without *.",
  );
  return [];
}

/** The longest time that a request waits for its session, unless `session()` sets `deadlineMs`. */
const DEADLINE_MS = 2_000;
/** The deadline for work that runs after the response. The platform cancels such work after 30 s. */
const BACKGROUND_DEADLINE_MS = 10_000;

/**
 * The `deadlineMs` of the `session()` that each request has passed through. It also applies to a sign-in behind that
 * middleware.
 */
export const sessionDeadlines: WeakMap<Context, number> = /* @__PURE__ */ isolateWide(
  "session-deadlines@1",
  () => new WeakMap<Context, number>(),
);

/**
 * Builds the session context from the Worker's `env`: `UPSTASH_REDIS_REST_URL`, `UPSTASH_REDIS_REST_TOKEN`,
 * `SESSION_SECRETS` and, if several apps share the database, `INSTANCE`.
 *
 * @throws NotConfigured
 */
export function contextFromEnv(c: Context): SessionAccess {
  try {
    return buildContext(c);
  } catch (error) {
    monitoringHook.tell?.(c, { operation: "session-store.middleware-read", error });
    throw error;
  }
}

function buildContext(c: Context): SessionAccess {
  const env: WorkerEnv = c.env ?? {};
  const { instance, forWork } = appRedis(env);
  const stores = forWork(Math.ceil(sessionDeadlines.get(c) ?? DEADLINE_MS));
  tracer.count?.(stores.traffic);
  return {
    ...stores,
    instance,
    secrets: readSecrets(env),
    policy: SESSION_POLICY,
    newId,
    afterReply: (work) => getExecutionContext(c).waitUntil(work(forWork(BACKGROUND_DEADLINE_MS))),
  };
}

type Secrets = readonly [SessionSecret, ...SessionSecret[]];

/** The signing secrets, parsed once per isolate. */
const secretsByEnv = new WeakMap<WorkerEnv, Secrets>();

function readSecrets(env: WorkerEnv): Secrets {
  const cachedSecrets = secretsByEnv.get(env);
  if (cachedSecrets !== undefined) return cachedSecrets;
  const setting = jsonSetting({ ...env }, "SESSION_SECRETS", SESSION_SECRETS);
  const secrets = valueOrNull(setting);
  if (secrets === null) throw logAndReturn(new NotConfigured(requiredSettingError(setting) ?? ""));
  secretsByEnv.set(env, secrets);
  return secrets;
}
