import { slotOf } from "../../shared/protocols/sharding-replica/slots.ts";
import { tenantKey } from "../../shared/redis/keys.ts";
import type { Member } from "./redis/records.ts";

/** The name under which the shards store a tenant's key, and the slot that it belongs to. */
export function memberNamed(tenant: string, key: string): Member {
  const member = tenantKey(tenant, key);
  return { member, slot: slotOf(member) };
}
