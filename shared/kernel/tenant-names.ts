/**
 * @module
 * Names a tenant in log lines. Most apps have only `main`, which is therefore left out.
 */

/** The default tenant. All entry points use the same default, so that they see each other's data. */
export const MAIN_TENANT = "main";

/** Follows the name of something that the tenant owns. An HTTP client knows its tenant only if it names one. */
export function tenantNote(tenant: string = MAIN_TENANT): string {
  return tenant === MAIN_TENANT ? "" : ` (tenant "${tenant}")`;
}

/** Begins a suggested command, so that it acts on this tenant and no other. */
export function libraryOf(tenant: string): string {
  return tenant === MAIN_TENANT ? "kv" : `patterns(env, { tenant: "${tenant}" })`;
}
