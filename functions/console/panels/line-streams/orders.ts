/**
 * @module
 * The orders that were sent, and where each of them is. An order that was accepted must be done in the end, or be a dead
 * letter.
 */

export type OrderStatus =
  | { readonly kind: "waiting" }
  | { readonly kind: "held"; readonly by: string }
  /** `id` is that of the dead letter. */
  | { readonly kind: "dead"; readonly id: string };

export interface Order {
  readonly number: number;
  /** Null until the service has accepted the order. */
  readonly partition: number | null;
  /** Workers fail on it. */
  readonly isBad: boolean;
  /** It was a dead letter, so it comes behind later orders. */
  readonly isLate: boolean;
  /** How often workers have received it since it was sent. */
  readonly deliveries: number;
  readonly at: OrderStatus;
  /** From when on the service can deliver it. */
  readonly dueMs: number;
  /** Polls since then that did not bring it. */
  readonly missed: number;
}

/** By their numbers, without those that are done. */
export type Orders = ReadonlyMap<number, Order>;

export interface Poll {
  readonly by: string;
  readonly beganMs: number;
  readonly endedMs: number;
  readonly got: readonly Pick<Order, "number" | "partition" | "deliveries">[];
}

export const PARTITIONS = 4;
/** How long a worker has an order to itself. */
export const VISIBILITY_MS = 4_000;
export const DELIVERIES_MAX = 3;
/** Their names are spread evenly over the partitions. */
const CUSTOMERS = 11;
/** So many orders wait at most. Then nobody orders more. */
export const WAITING_MAX = 14;
/** Polls that take all who wait several times over. */
export const MISSED_MAX = 5 * WAITING_MAX;

export const WAITING = { kind: "waiting" } as const;

export function newOrder(number: number, isBad: boolean): Order {
  const notYet = Number.POSITIVE_INFINITY;
  return {
    number,
    partition: null,
    isBad,
    isLate: false,
    deliveries: 0,
    at: WAITING,
    dueMs: notYet,
    missed: 0,
  };
}

/** Whose order it is. The orders of one customer must be done in their order. */
export function customerOf(order: number): string {
  return `customer-${order % CUSTOMERS}`;
}

export function changed(orders: Orders, number: number, change: Partial<Order>): Orders {
  const order = orders.get(number);
  return order === undefined ? orders : new Map(orders).set(number, { ...order, ...change });
}

export function without(orders: Orders, number: number): Orders {
  const left = new Map(orders);
  left.delete(number);
  return left;
}

/** Orders that the poll has brought are held; all others that it could bring were missed once more. */
export function afterPoll(orders: Orders, { by, beganMs, endedMs, got }: Poll): Orders {
  const next = new Map(orders);
  for (const order of orders.values()) {
    if (order.at.kind !== "dead" && order.dueMs < beganMs) {
      next.set(order.number, { ...order, missed: order.missed + 1 });
    }
  }
  for (const { number, partition, deliveries } of got) {
    const order = orders.get(number);
    if (order === undefined) continue;
    const dueMs = endedMs + VISIBILITY_MS;
    const at = { kind: "held", by } as const;
    next.set(number, { ...order, partition, deliveries, at, dueMs, missed: 0 });
  }
  return next;
}

export function heldBy(orders: Orders, worker: string): readonly Order[] {
  return [...orders.values()].filter(({ at }) => at.kind === "held" && at.by === worker);
}

/** Whether it has been delivered for the last time, so that it is a dead letter unless it is done. */
export function isOutOfDeliveries({ at, deliveries, dueMs }: Order, nowMs: number): boolean {
  return at.kind !== "dead" && deliveries >= DELIVERIES_MAX && dueMs < nowMs;
}

export function waitingIn(orders: Orders): number {
  return [...orders.values()].filter(({ at }) => at.kind === "waiting").length;
}

export function lostOf(orders: Orders): number {
  return [...orders.values()].filter(({ missed }) => missed >= MISSED_MAX).length;
}
