import { TENANT_PAGE_KEYS, type TenantSource } from "../runtime/tenant-source.ts";
import { listStores } from "./store-calls.ts";

/** Lists the tenants that have a store. */
export const storeTenants: TenantSource = async (deps, after) => {
  const { names, next } = await listStores(deps, { prefix: "", after, limit: TENANT_PAGE_KEYS });
  return { names: names.map((name) => name.replace(/\/.*/, "")), next };
};
