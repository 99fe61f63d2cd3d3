/**
 * @module
 * Values that callers load from wherever they like, such as tables of their own. Only Redis keeps them.
 *
 * Invariants:
 *
 * 1. A value is stored only with a grant, which its caller got before the load began. An invalidation deletes the value and
 *    all grants (`redis/cache.ts`). So nothing that was loaded before an invalidation is read after it.
 * 2. A value expires so long after its grant. So it is never older than its expiry, however long the load took.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { POLLS_MAX, type Reading, waitForOther } from "./read.ts";
import {
  dropEntry,
  fillItem,
  type Grant,
  getEntry,
  leaseItem,
  releaseItem,
} from "./redis/cache.ts";
import type { ItemRef } from "./redis/keys.ts";

/** An entry of a loaded value has no version. This one keeps it from looking like an item that does not exist. */
const VERSION = "0";

export type LoadedFound =
  /** JSON text, as the caller who loaded it has sent it. */
  | { readonly kind: "value"; readonly text: string }
  /** This caller is to load it. */
  | { readonly kind: "granted"; readonly grant: Grant }
  /** Nothing is there, and this caller may not store anything. */
  | { readonly kind: "none" }
  /** Another caller is loading it, and this one ran out of time. */
  | { readonly kind: "waited" };

type Loading = Pick<Reading, "redis" | "attempts" | "random" | "newId" | "count">;

/** Reads the value, or grants the load to one of many callers; the others wait. A hit is one command. */
export async function readLoaded(
  { redis, attempts, random, newId, count }: Loading,
  item: ItemRef,
  { mayStore }: { readonly mayStore: boolean },
): Promise<LoadedFound> {
  const cached = await attemptRead(attempts, (timeoutMs) => getEntry(redis, item, timeoutMs));
  if (typeof cached !== "string") {
    count("hits");
    return { kind: "value", text: cached.value };
  }
  if (!mayStore) return { kind: "none" };
  if (cached === "unusable") {
    await attemptRead(attempts, (timeoutMs) => dropEntry(redis, item, timeoutMs));
  }
  const token = newId();
  for (let poll = 0; poll < POLLS_MAX; poll += 1) {
    const leased = await attemptRead(attempts, (timeoutMs) =>
      leaseItem(redis, item, { token, mode: "absent", timeoutMs }),
    );
    if (leased.kind === "granted") {
      count("misses");
      return { kind: "granted", grant: { token, grant: leased.grant } };
    }
    if (leased.kind === "entry" && leased.entry !== null) {
      count("coalesced");
      return { kind: "value", text: leased.entry.value };
    }
    if (!(await waitForOther({ attempts, random }, poll))) break;
  }
  return { kind: "waited" };
}

export interface LoadedValue {
  readonly grant: Grant;
  readonly text: string;
  /** From the grant on. 0 stores nothing, and lets the next caller load. */
  readonly ttlMs: number;
}

/** Stores a value. Returns false if something was forgotten since the load began, or a newer value is there. */
export async function storeLoaded(
  { redis, attempts, count }: Pick<Loading, "redis" | "attempts" | "count">,
  item: ItemRef,
  { grant, text, ttlMs }: LoadedValue,
): Promise<boolean> {
  if (ttlMs === 0) {
    await attemptRead(attempts, () => releaseItem(redis, item, grant));
    return false;
  }
  const loadedAtMs = Math.floor(Number(grant.grant) / 1_000);
  const times = { loadedAtMs, freshUntilMs: loadedAtMs + ttlMs, loadMs: 0 };
  const entry = { version: VERSION, value: text, ...times };
  const isStored = await attemptRead(attempts, () =>
    fillItem(redis, item, { ...grant, entry, keptMs: ttlMs }),
  );
  if (isStored) count("fills");
  return isStored;
}
