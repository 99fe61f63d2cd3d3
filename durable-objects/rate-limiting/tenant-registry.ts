/**
 * @module
 * Records which tenants have stored a policy, for backups, because the platform cannot list Durable Objects by name. The
 * registry is the object `<instance>`, with one key per tenant. An entry is never removed.
 */

const POLICIES_OBJECT = /^([^/]+)\/([^/]+)\/policies$/;
const REGISTERED_KEY = "registered";
const TENANT_PREFIX = "tenant ";
const PAGE_TENANTS = 1_000;

export interface RegistryStub {
  addTenant(tenant: string): Promise<void>;
}

/** Registers the tenant of a policies object, unless that is done. In any other object, it does nothing. */
export async function registerTenant(
  { id, storage }: DurableObjectState,
  objects: { getByName(name: string): RegistryStub } | undefined,
): Promise<void> {
  const [, instance, tenant] = POLICIES_OBJECT.exec(id.name ?? "") ?? [];
  if (!instance || !tenant || !objects || (await storage.get(REGISTERED_KEY))) return;
  await objects.getByName(instance).addTenant(tenant);
  await storage.put(REGISTERED_KEY, true);
}

export function addTenant(storage: DurableObjectStorage, tenant: string): Promise<void> {
  return storage.put(TENANT_PREFIX + tenant, true);
}

/** The result is empty after the last tenant. */
export async function listTenants(storage: DurableObjectStorage, after: string): Promise<string[]> {
  const page = { prefix: TENANT_PREFIX, startAfter: TENANT_PREFIX + after, limit: PAGE_TENANTS };
  return [...(await storage.list(page)).keys()].map((key) => key.slice(TENANT_PREFIX.length));
}
