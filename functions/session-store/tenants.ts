/**
 * @module
 * Maps a caller's tenant to the stored tenant, which is the one in cookies and Redis keys. They differ only for `app`.
 *
 * Sessions without a tenant used to be stored under `app`, where they cannot be distinguished from
 * those of a real tenant with that name. These legacy sessions stay valid for up to 400 days, and no new sessions are
 * stored under `app`.
 */
import { MAIN_TENANT } from "../../shared/config/scopes-and-tenants.ts";

export const LEGACY_TENANT = "app";

/**
 * The stored tenant for new sessions of the tenant `app`. It cannot collide with a real tenant, because tenant names
 * cannot contain `!`.
 */
const STORED_APP_TENANT = "app!";

/** The tenant that owns the legacy sessions: `app` if an API key has that tenant, otherwise `main`. */
export type LegacyOwner = typeof MAIN_TENANT | typeof LEGACY_TENANT;

/** Where new sessions of a tenant are stored. */
export function toStoredTenant(tenant: string): string {
  return tenant === LEGACY_TENANT ? STORED_APP_TENANT : tenant;
}

/** The stored tenants whose sessions a caller of `tenant` can list, end and adopt. */
export function visibleTenants(tenant: string, owner: LegacyOwner = MAIN_TENANT): string[] {
  const seesLegacy = tenant === owner || tenant === LEGACY_TENANT;
  return seesLegacy ? [toStoredTenant(tenant), LEGACY_TENANT] : [tenant];
}

/**
 * Returns the linked tenant: a second stored tenant in which the same user can have sessions, because of the legacy
 * sessions. Returns null if there is none.
 */
export function getLinkedTenant(
  storedTenant: string,
  owner: LegacyOwner = MAIN_TENANT,
): string | null {
  if (storedTenant === LEGACY_TENANT) return toStoredTenant(owner);
  return storedTenant === owner || storedTenant === STORED_APP_TENANT ? LEGACY_TENANT : null;
}
