import { attemptRead } from "../../../shared/kernel/attempts.ts";
import type { TenantSource } from "../../runtime/tenant-source.ts";
import { listItemTenants } from "../postgres/item-list.ts";
import { getCacheStores } from "./request-context.ts";

/** The tenants that have items. */
export const itemTenants: TenantSource = async (deps, after) => {
  const { databaseUrl, instance } = deps.config;
  if (databaseUrl === null) return null;
  const names = await attemptRead(deps.attempts, (timeoutMs) =>
    listItemTenants(getCacheStores(deps).postgres, { instance, after }, timeoutMs),
  );
  return { names, next: names.at(-1) ?? null };
};
