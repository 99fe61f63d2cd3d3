import { KvError } from "edge-kv-patterns";
import type { Cart } from "edge-kv-patterns/session-store";
import { type Env, type Order, orders } from "./shop.ts";

const isOrderId = (sku: string) => sku.startsWith("order:");

/**
 * Returns the same ID until the cart is cleared. The ID is an entry in the cart, so one atomic write removes it together
 * with the items. This call may reload the cart, so read the items afterwards.
 */
export async function orderIdOf(cart: Cart): Promise<string> {
  const fresh = `order:${crypto.randomUUID()}`;
  if (!cart.skus.some(isOrderId)) await cart.set(fresh, 1);
  // If two requests have each added an ID, both use the first.
  return cart.skus.find(isOrderId) ?? fresh;
}

/** Returns false if an earlier attempt has ordered this cart with other items, prices or another name. That order stands. */
export async function placeOrder(env: Env, order: Order, cart: Cart): Promise<boolean> {
  let isAsShown = true;
  try {
    await orders(env).send(order, { idempotencyKey: order.id });
  } catch (error) {
    if (!(error instanceof KvError && error.code === "idempotency_mismatch")) throw error;
    isAsShown = false;
  }
  await cart.clear();
  return isAsShown;
}
