/**
 * @module
 * Tracks the state of each order that was sent. Every accepted order must eventually be processed or become a dead
 * letter.
 */

export type OrderStatus =
  | { readonly kind: "waiting" }
  | { readonly kind: "held"; readonly by: string }
  /** `id` is the dead letter's id. */
  | { readonly kind: "dead"; readonly id: string };

export interface Order {
  readonly number: number;
  /** Null until the service has accepted the order. */
  readonly partition: number | null;
  /** Whether this is a poison message, which workers fail to process. */
  readonly isBad: boolean;
  /** Whether the order was redriven from the dead letters, and so arrives after later orders. */
  readonly isLate: boolean;
  /** How often workers have received it since it was sent. */
  readonly deliveries: number;
  readonly at: OrderStatus;
  /** The earliest time at which the service can deliver the order. */
  readonly dueMs: number;
  /** The number of polls since `dueMs` that did not return the order. */
  readonly missed: number;
}

/** The unfinished orders, by number. */
export type Orders = ReadonlyMap<number, Order>;

export interface Poll {
  readonly by: string;
  readonly beganMs: number;
  readonly endedMs: number;
  readonly got: readonly Pick<Order, "number" | "partition" | "deliveries">[];
}

export const PARTITIONS = 4;
export const VISIBILITY_MS = 4_000;
export const DELIVERIES_MAX = 3;
/** The number of customers, chosen so that their keys spread evenly over the partitions. */
const CUSTOMERS = 11;
/** No new orders are sent while this many are waiting. */
export const WAITING_MAX = 14;
/** An order counts as lost after this many polls, which is enough to drain the backlog several times. */
export const MISSED_POLLS_MAX = 5 * WAITING_MAX;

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

/** Returns an order's customer. Each customer's orders must be processed in sequence. */
export function customerOf(order: number): string {
  return `customer-${order % CUSTOMERS}`;
}

export function withOrderChange(orders: Orders, number: number, change: Partial<Order>): Orders {
  const order = orders.get(number);
  return order === undefined ? orders : new Map(orders).set(number, { ...order, ...change });
}

export function withoutOrder(orders: Orders, number: number): Orders {
  const remaining = new Map(orders);
  remaining.delete(number);
  return remaining;
}

/**
 * Applies a poll's result. The orders that it returned become held, and every other deliverable order counts one more
 * miss.
 */
export function applyPoll(orders: Orders, { by, beganMs, endedMs, got }: Poll): Orders {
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

/** Whether the order has used up its deliveries, and should now be a dead letter. */
export function isOutOfDeliveries({ at, deliveries, dueMs }: Order, nowMs: number): boolean {
  return at.kind !== "dead" && deliveries >= DELIVERIES_MAX && dueMs < nowMs;
}

export function countWaiting(orders: Orders): number {
  return [...orders.values()].filter(({ at }) => at.kind === "waiting").length;
}

export function countLost(orders: Orders): number {
  return [...orders.values()].filter(({ missed }) => missed >= MISSED_POLLS_MAX).length;
}
