import type { Deps } from "./deps.ts";

/** The keys or names that one page of tenants may read. */
export const TENANT_PAGE_KEYS = 5_000;

/** Lists one page of the tenants that have data in a store. Returns null if the store is not configured. */
export type TenantSource = (
  deps: Deps,
  after: string,
) => Promise<{ readonly names: readonly string[]; readonly next: string | null } | null>;
