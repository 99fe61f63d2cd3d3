import type { WorkerEnv } from "../../../shared/config/read-binding.ts";
import { patientRedis } from "../../../shared/testing/patient-redis.ts";
import { DEADLINE_MS_MAX } from "../../http/request/headers.ts";
import { appRedis } from "../../runtime/main-redis.ts";

/**
 * Gives all session calls with this `env` the longest deadline, unless `isUnderTest` says that timeouts matter. That
 * includes `signInOrThrow`, which has no option for it.
 */
export function withPatientSessions<Bindings extends WorkerEnv>(
  env: Bindings,
  isUnderTest: () => boolean = () => false,
): Bindings {
  const connection = appRedis(env);
  const { forWork } = connection;
  const forPatientWork: typeof forWork = (deadlineMs) => {
    if (isUnderTest()) return forWork(deadlineMs);
    const stores = forWork(DEADLINE_MS_MAX);
    return { ...stores, redis: patientRedis(stores.redis, isUnderTest) };
  };
  Object.assign(connection, { forWork: forPatientWork });
  return env;
}
