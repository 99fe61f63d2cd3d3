import { storeKey } from "../../../shared/redis/keys.ts";

/** Identifies an item in both stores. */
export interface ItemRef {
  readonly instance: string;
  readonly tenant: string;
  readonly id: string;
  /**
   * `loaded`: a value that a caller has loaded itself (`custom-loader.ts`). It is unrelated to the item with the same
   * id.
   */
  readonly kind?: "item" | "loaded";
}

const PATTERN = "cache-aside";

/** Key of the string that holds the cached entry (`entry.ts`). */
export function dataKey(item: ItemRef): string {
  return buildKey(item, item.kind === "loaded" ? "loaded" : "data");
}

/** Key of the string that holds the grants to load the item (`lease.lua`). */
export function leaseKey(item: ItemRef): string {
  return buildKey(item, item.kind === "loaded" ? "loading" : "lease");
}

/** All Redis keys for an item's id. */
export function allKeys(item: ItemRef): readonly string[] {
  return ["data", "lease", "loaded", "loading"].map((type) => buildKey(item, type));
}

function buildKey({ instance, tenant, id }: ItemRef, type: string): string {
  return storeKey({ instance, pattern: PATTERN, node: null, tenant }, type, id);
}
