/**
 * @module
 * Every key belongs to one of a fixed number of slots. Slots, not keys, move between shards (as in Redis Cluster).
 */
import { hash32 } from "../../kernel/encoding/hash32.ts";

export const SLOTS = 1_024;

/**
 * How many hashes hold the state of a shard's slots. With several hashes a write locks only one of them (Upstash docs,
 * "Key locking").
 */
export const STRIPES = 64;

/** @param member a tenant's key (`tenantKey`) */
export function slotOf(member: string): number {
  return hash32(member) % SLOTS;
}

export function stripeOf(slot: number): number {
  return slot % STRIPES;
}
