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

export type LoadKeys = [data: string, lease: string, awaited: string, handoff: string];

/** The keys of `lease.lua` and `fill.lua`. The last two exist only after a read has waited for another. */
export function loadKeys(item: ItemRef): LoadKeys {
  const { kind = "item" } = item;
  return [
    dataKey(item),
    leaseKey(item),
    buildKey(item, `awaited-${kind}`),
    buildKey(item, `handoff-${kind}`),
  ];
}

/** All Redis keys that an invalidation of the item's id deletes. */
export function allKeys(item: ItemRef): readonly string[] {
  return ["data", "lease", "loaded", "loading"].map((type) => buildKey(item, type));
}

function buildKey({ instance, tenant, id }: ItemRef, type: string): string {
  return storeKey({ instance, pattern: PATTERN, node: null, tenant }, type, id);
}
