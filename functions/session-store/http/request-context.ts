import { MAIN_TENANT } from "../../../shared/config/scopes-and-tenants.ts";
import type { Call } from "../../http/endpoint.ts";
import { getSigningSecrets } from "../../runtime/signing-secrets.ts";
import type { ReadAccess } from "../context.ts";
import { SESSION_POLICY } from "../lifetime-policy.ts";
import { LEGACY_TENANT, type LegacyOwner } from "../tenants.ts";
import { shouldRenew } from "./renewal.ts";

/**
 * Builds the session context for this request.
 *
 * @throws NotConfigured if the signing secrets are missing or invalid
 */
export function createContext(call: Pick<Call, "deps" | "requestHeaders">): ReadAccess {
  const { redis, attempts, newId, config, afterReply } = call.deps;
  return {
    redis,
    attempts,
    newId,
    afterReply,
    instance: config.instance,
    cacheKey: config,
    secrets: getSigningSecrets(config),
    policy: SESSION_POLICY,
    legacyOwner: getLegacyOwner(call),
    renew: call.requestHeaders && shouldRenew(call.requestHeaders),
  };
}

export function getLegacyOwner(call: Pick<Call, "deps">): LegacyOwner {
  const keys = [...(call.deps.keyring?.principals.values() ?? [])];
  return keys.some(({ tenant }) => tenant === LEGACY_TENANT) ? LEGACY_TENANT : MAIN_TENANT;
}
