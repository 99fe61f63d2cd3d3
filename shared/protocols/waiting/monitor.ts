/**
 * @module
 * The object that wakes polls that wait for messages, and calls that wait for a change of a key. Delivery does not depend on
 * it: without it, a waiting poll finds the messages at the end of its wait.
 */

/** Calls that can wait on one object at the same time. */
export const WAITERS_MAX = 1_000;

export interface Waiter {
  readonly topic: string;
  readonly group: string;
  /** Id of one waiting poll. */
  readonly waiter: string;
}

/** What a waiting poll has to do: look again, end, end without a last look, or register again because the object has forgotten it. */
export type Wake = "look" | "over" | "dismissed" | "unknown";

/** `queued`: many waiters are reading right now. This one is registered, and calls `next` before its first look. */
export type Registration = "registered" | "queued" | "too_many_waiters";

export interface Monitor {
  /** In `inMs` there may be something to do for the topic: a dead consumer to remove, or old messages to trim. */
  watch(topic: string, inMs: number): Promise<void>;
  /** Messages were appended to the topic: wakes one poll of each group. */
  appended(topic: string): Promise<void>;
  /** These keys were written: wakes all waiters of the groups that have their names, a few at a time. */
  changed(topic: string, keys: readonly string[]): Promise<void>;
  /** Messages of a group can be delivered in `dueInMs`: then wakes one of its polls. */
  due(topic: string, group: string, dueInMs: number): Promise<void>;
  /**
   * From now on, new messages wake this poll or another one of its group.
   *
   * @param mayQueue the caller understands `queued`
   */
  register(waiter: Waiter, consumer: string, mayQueue?: boolean): Promise<Registration>;
  /**
   * Waits until there may be messages, or `waitMs` have passed.
   *
   * @param dueInMs when the next message can be delivered, as the poll's look found out; null for never
   * @param expiresInMs when the watched value expires. That counts as a change
   */
  next(waiter: Waiter, waitMs: number, dueInMs: number | null, expiresInMs?: number): Promise<Wake>;
  /** The consumer was removed: its waiting polls end. */
  dismiss(topic: string, group: string, consumer: string): Promise<void>;
  /** The poll has ended. With `hasMore` another one of its group is woken. */
  done(waiter: Waiter, hasMore: boolean): Promise<void>;
}

/** The methods of the Durable Object, which explains them. */
export interface MonitorObject {
  watch(of: { instance: string; tenant: string; topic: string }, inMs: number): Promise<void>;
  appended(): Promise<void>;
  changed(keys: readonly string[]): Promise<void>;
  due(group: string, dueInMs: number): Promise<void>;
  register(
    group: string,
    waiter: string,
    consumer: string,
    mayQueue?: boolean,
  ): Promise<Registration>;
  next(group: string, waiter: string, waitMs: number, dueInMs: number | null): Promise<Wake>;
  dismiss(group: string, consumer: string): Promise<void>;
  done(group: string, waiter: string, hasMore: boolean): Promise<void>;
}

/** What a waiter sends on its socket when the watched value has expired. Any other message ends its wait. */
export const EXPIRED = "expired";

/** Header of the response that opens a socket: how many calls wait on the object. */
export const WAITERS_HEADER = "Kv-Waiters";

/** The arguments of `next`, as JSON in the query of the request that opens a socket. */
export interface SocketWait {
  readonly group: string;
  readonly waiter: string;
  readonly waitMs: number;
  readonly dueInMs: number | null;
}
