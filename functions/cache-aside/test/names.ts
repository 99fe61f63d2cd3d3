import type { ItemRef } from "../redis/keys.ts";

/** Generates unique item names, because tests share the stores. */
export function itemsOf(instance: string): (id: string) => ItemRef {
  const own = `${instance}-${crypto.randomUUID()}`;
  return (id) => ({ instance: own, tenant: "test", id });
}
