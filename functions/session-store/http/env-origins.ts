import { isOrigin, parseOrigins } from "../../../shared/config/origins.ts";
import type { WorkerEnv } from "../../../shared/config/read-binding.ts";
import { partNames } from "../../../shared/config/split-variables.ts";
import { warnOnce } from "../../../shared/kernel/warnings.ts";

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
