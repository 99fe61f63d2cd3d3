import { slotOf } from "../../shared/protocols/sharding-replica/slots.ts";
import { tenantKey } from "../../shared/redis/keys.ts";
import type { Member } from "./redis/records.ts";

/** Returns the name under which the shards store a tenant's key, and the key's slot. */
export function toMember(tenant: string, key: string): Member {
  const member = tenantKey(tenant, key);
  return { member, slot: slotOf(member) };
}
