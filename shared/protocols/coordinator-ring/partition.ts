/**
 * @module
 * The partition of a key, and the key's name in the index of that partition.
 */
import { hash32 } from "../../kernel/encoding/hash32.ts";
import type { RingKey } from "./node-interface.ts";

export const PARTITIONS = 256;

export function partitionOf(key: RingKey): number {
  return hash32(indexMember(key)) % PARTITIONS;
}

/**
 * Returns a key's name in the index. It is ASCII, so that Redis and JavaScript sort it identically. Tenant names
 * contain no spaces.
 */
export function indexMember({ tenant, key }: RingKey): string {
  return `${tenant} ${encodeURIComponent(key)}`;
}

export function keyOfMember(member: string): RingKey {
  const space = member.indexOf(" ");
  return { tenant: member.slice(0, space), key: decodeURIComponent(member.slice(space + 1)) };
}
