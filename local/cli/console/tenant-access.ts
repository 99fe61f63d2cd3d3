/** @module Finds the tenant that the console starts in, whether it can switch to others, and what its key may do. */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { type ConsoleTarget, SCOPES_HEADER } from "../../../shared/tooling.ts";
import type { Target } from "../target/find-target.ts";
import { getFromWorker, TENANTS_PATH, throwIfUnavailable } from "./forward.ts";

export type TenantAccess = Pick<ConsoleTarget, "tenant" | "scopes" | "canSwitchTenants">;

/**
 * The full service has no manifest, so it is asked for the first page of the tenant list, which only an operator gets
 * and which reads no store. The response lists the scopes of any key.
 *
 * @param pinned the value of `--tenant`
 * @throws TargetError if the Worker is unavailable
 */
export async function findTenantAccess(
  { url, key, mount }: Target,
  pinned: string | undefined,
): Promise<TenantAccess> {
  if (mount !== null) {
    const { tenant, scopes } = mount;
    const canSwitchTenants = pinned === undefined && scopes.includes("operator");
    return { tenant: pinned ?? tenant, scopes, canSwitchTenants };
  }
  const response = await getFromWorker(url + TENANTS_PATH, { key, tenant: pinned });
  if (response !== null) throwIfUnavailable(url + TENANTS_PATH, response);
  const scopes = response?.headers.get(SCOPES_HEADER)?.split(" ") ?? null;
  // A service that predates the list also ignores `Kv-Tenant`.
  if (pinned !== undefined)
    return { tenant: response?.status === 404 ? null : pinned, scopes, canSwitchTenants: false };
  const { callerTenant } = asRecord(response?.status === 200 ? JSON.parse(response.text) : {});
  const tenant = typeof callerTenant === "string" ? callerTenant : null;
  return { tenant, scopes, canSwitchTenants: tenant !== null };
}
