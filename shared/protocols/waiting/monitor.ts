/**
 * @module
 * The interface of the Durable Object that wakes two kinds of waiters: polls that wait for messages, and calls that
 * wait for a key to change. Delivery does not depend on this object: if it is unavailable, a waiting poll finds the
 * messages at the end of its wait.
 */

/** Maximum number of calls that can wait on one object at the same time. */
export const WAITERS_MAX = 1_000;

export interface Waiter {
  readonly topic: string;
  readonly group: string;
  /** Id of one waiting poll. */
  readonly waiter: string;
}

/**
 * What a waiting poll must do next:
 * - `look`: check for messages again, because there may be new ones.
 * - `over`: stop waiting, because the wait has ended.
 * - `dismissed`: stop waiting, without a final check for messages.
 * - `unknown`: register again, because the object has lost the registration.
 */
export type WakeAction = "look" | "over" | "dismissed" | "unknown";

/**
 * `queued` means that many waiters are reading right now. The caller is registered, but must call `next` before its
 * first check.
 */
export type Registration = "registered" | "queued" | "too_many_waiters";

export interface Monitor {
  /**
   * Schedules a maintenance check of the topic in `inMs` milliseconds, to remove dead consumers or trim old messages.
   */
  watch(topic: string, inMs: number): Promise<void>;
  /** Reports that messages were appended to the topic, which wakes one poll of each group. */
  appended(topic: string): Promise<void>;
  /** Reports that these keys were written. Wakes all waiters of the groups named after the keys, a few at a time. */
  changed(topic: string, keys: readonly string[]): Promise<void>;
  /**
   * Reports that messages of the group become deliverable in `dueInMs` milliseconds. One of its polls is woken then.
   */
  due(topic: string, group: string, dueInMs: number): Promise<void>;
  /**
   * Registers a poll. From now on, new messages wake this poll or another poll of its group.
   * @param mayQueue whether the caller supports the result `queued`
   */
  register(waiter: Waiter, consumer: string, mayQueue?: boolean): Promise<Registration>;
  /**
   * Waits for the poll's next wake-up: until there may be messages, or `waitMs` has elapsed.
   * @param dueInMs when the next message becomes deliverable according to the poll's last check, or null for never
   * @param expiresInMs when the watched value expires, which counts as a change
   */
  next(
    waiter: Waiter,
    waitMs: number,
    dueInMs: number | null,
    expiresInMs?: number,
  ): Promise<WakeAction>;
  /** Ends the waiting polls of a consumer that was removed. */
  dismiss(topic: string, group: string, consumer: string): Promise<void>;
  /** Unregisters a poll that has ended. If `hasMore` is set, another poll of its group is woken. */
  done(waiter: Waiter, hasMore: boolean): Promise<void>;
}

/** The RPC methods of the `StreamMonitor` Durable Object. They are documented on that class. */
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
  next(group: string, waiter: string, waitMs: number, dueInMs: number | null): Promise<WakeAction>;
  dismiss(group: string, consumer: string): Promise<void>;
  done(group: string, waiter: string, hasMore: boolean): Promise<void>;
}

/**
 * The message that a waiter sends on its socket when the watched value has expired. Any other message ends its wait.
 */
export const EXPIRED_MESSAGE = "expired";

/** Header of the socket upgrade response, with the number of calls waiting on the object. */
export const WAITERS_HEADER = "Kv-Waiters";

/** The arguments of `next`, as JSON in the query of the request that opens a socket. */
export interface SocketWait {
  readonly group: string;
  readonly waiter: string;
  readonly waitMs: number;
  readonly dueInMs: number | null;
}
