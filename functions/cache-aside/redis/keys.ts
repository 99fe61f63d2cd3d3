import { storeKey } from "../../../shared/redis/keys.ts";

/** Names an item in both stores. */
export interface ItemRef {
  readonly instance: string;
  readonly tenant: string;
  readonly id: string;
  /** `loaded`: what a caller has loaded from somewhere else (`custom-loader.ts`). It has nothing to do with the item of this id. */
  readonly kind?: "item" | "loaded";
}

const PATTERN = "cache-aside";

/** String: the cached entry (`entry.ts`). */
export function dataKey(item: ItemRef): string {
  return keyOf(item, item.kind === "loaded" ? "loaded" : "data");
}

/** String: the grants to load the item (`lease.lua`). */
export function leaseKey(item: ItemRef): string {
  return keyOf(item, item.kind === "loaded" ? "loading" : "lease");
}

/** Everything that Redis has under the id of an item. */
export function keysOf(item: ItemRef): readonly string[] {
  return ["data", "lease", "loaded", "loading"].map((what) => keyOf(item, what));
}

function keyOf({ instance, tenant, id }: ItemRef, what: string): string {
  return storeKey({ instance, pattern: PATTERN, node: null, tenant }, what, id);
}
