/** @module Keys for a rehearsal to lose and get back, in the ring, the quorum, the shards or a sorted store. */
import { vi } from "vitest";
import { KvError } from "../../../shared/client/index.ts";

interface Keys {
  get(key: string): Promise<unknown>;
  set(key: string, value: string): Promise<unknown>;
}

/** Enough to reach every shard and node. */
export const KEYS = Array.from({ length: 24 }, (_, index) => `key-${index}`);

/** Retries each write, because setting up a ring or a quorum on a busy machine can outlast the longest deadline. */
export async function writeKeys(target: Keys, value: string, keys = KEYS): Promise<void> {
  for (const key of keys) await vi.waitFor(() => target.set(key, value), { timeout: 60_000 });
}

/** Counts the keys by what reading them gives: their value, `missing` or an error code. */
export async function readKeys(target: Keys, keys = KEYS): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  const read = (key: string) => target.get(key).then((value) => value ?? "missing", errorCode);
  for (const result of await Promise.all(keys.map(read)))
    counts[String(result)] = (counts[String(result)] ?? 0) + 1;
  return counts;
}

export function errorCode(error: unknown): string {
  if (error instanceof KvError) return error.code;
  throw error;
}
