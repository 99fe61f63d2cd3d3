/** @module Finds the tenant that the console starts in, and whether it can switch to others. */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import type { ConsoleTarget } from "../../../shared/tooling.ts";
import type { Target } from "../target/find-target.ts";
import { getFromWorker, TENANTS_PATH, throwIfUnavailable } from "./forward.ts";

export type TenantAccess = Pick<ConsoleTarget, "tenant" | "canSwitchTenants">;

/**
 * The full service has no manifest, so it is asked for the first page of the tenant list, which only an operator gets
 * and which reads no store.
 *
 * @param pinned the value of `--tenant`
 * @throws TargetError if the Worker is unavailable
 */
export async function findTenantAccess(
  { url, key, mount }: Target,
  pinned: string | undefined,
): Promise<TenantAccess> {
  const tryTenant = async (tenant?: string) => {
    const response = await getFromWorker(url + TENANTS_PATH, { key, tenant });
    if (response !== null) throwIfUnavailable(url + TENANTS_PATH, response);
    const { callerTenant } = asRecord(response?.status === 200 ? JSON.parse(response.text) : {});
    return {
      status: response?.status,
      tenant: typeof callerTenant === "string" ? callerTenant : null,
    };
  };
  if (pinned !== undefined) {
    // A service that predates the list also ignores `Kv-Tenant`.
    const isIgnored = mount === null && (await tryTenant(pinned)).status === 404;
    return { tenant: isIgnored ? null : pinned, canSwitchTenants: false };
  }
  if (mount !== null)
    return { tenant: mount.tenant, canSwitchTenants: mount.scopes.includes("operator") };
  const { tenant } = await tryTenant();
  return { tenant, canSwitchTenants: tenant !== null };
}
