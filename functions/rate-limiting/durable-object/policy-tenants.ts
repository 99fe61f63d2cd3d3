/** @module Lists the tenants whose policies are in Durable Objects. It needs none of the limiter's code. */
import type { LimitCounter } from "../../../durable-objects/rate-limiting/limit-counter.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { after } from "../../../shared/kernel/time.ts";
import { callNamedObject, objectBinding } from "../../runtime/durable-object-call.ts";
import type { TenantSource } from "../../runtime/tenant-source.ts";

const LIMIT_COUNTER = objectBinding<Pick<LimitCounter, "listTenants">>("LIMIT_COUNTER");

export const objectPolicyTenants: TenantSource = async (deps, from) => {
  const { config, isolate, traffic, attempts } = deps;
  if (config.limitStore.kind !== "objects" || isolate.objects(LIMIT_COUNTER) === null) return null;
  const scope = { traffic, deadline: attempts.deadline, after };
  const registry = { of: LIMIT_COUNTER, objects: isolate.objects, name: config.instance };
  const names = await attemptRead(attempts, (timeoutMs) =>
    callNamedObject(scope, registry, { outcome: "not_applied", timeoutMs }, (stub) =>
      stub.listTenants(from),
    ),
  );
  return { names, next: names.at(-1) ?? null };
};
