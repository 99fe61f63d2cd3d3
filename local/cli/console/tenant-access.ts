/** @module Finds the tenant that the console starts in, and whether it can switch to others. */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { MAIN_TENANT } from "../../../shared/kernel/tenant-names.ts";
import type { ConsoleTarget } from "../../../shared/tooling.ts";
import type { Target } from "../target/find-target.ts";
import { getFromWorker, TENANTS_PATH, throwIfUnavailable } from "./forward.ts";

export type TenantAccess = Pick<ConsoleTarget, "tenant" | "canSwitchTenants">;

/**
 * Tries a switch, because the manifest also lists an `operator` scope that is merely implied, and the full service has
 * no manifest. The first page of the tenant list reads no store.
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
  const { tenant } = mount ?? (await tryTenant());
  if (tenant === null || mount?.scopes.includes("operator") === false)
    return { tenant, canSwitchTenants: false };
  const other = tenant === MAIN_TENANT ? "other" : MAIN_TENANT;
  return { tenant, canSwitchTenants: (await tryTenant(other)).tenant === other };
}
