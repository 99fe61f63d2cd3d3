/**
 * @module
 * What the pattern needs of the object that wakes waiting polls. Delivery does not depend on it: without it, a waiting
 * poll finds the messages at the end of its wait.
 */
export interface Waiter {
  readonly topic: string;
  readonly group: string;
  /** Id of one waiting poll. */
  readonly waiter: string;
}

/** What a waiting poll has to do: look again, end, end without a last look, or register again because the object has forgotten it. */
export type Wake = "look" | "over" | "dismissed" | "unknown";

export interface Monitor {
  /** In `inMs` there may be something to do for the topic: a dead consumer to remove, or old messages to trim. */
  watch(topic: string, inMs: number): Promise<void>;
  /** Messages were appended to the topic: wakes one poll of each group. */
  appended(topic: string): Promise<void>;
  /** Messages of a group can be delivered in `dueInMs`: then wakes one of its polls. */
  due(topic: string, group: string, dueInMs: number): Promise<void>;
  /** From now on, new messages wake this poll or another one of its group. */
  register(waiter: Waiter, consumer: string): Promise<"registered" | "too_many_waiters">;
  /**
   * Waits until there may be messages, or `waitMs` have passed.
   *
   * @param dueInMs when the next message can be delivered, as the poll's look found out; null for never
   */
  next(waiter: Waiter, waitMs: number, dueInMs: number | null): Promise<Wake>;
  /** The consumer was removed: its waiting polls end. */
  dismiss(topic: string, group: string, consumer: string): Promise<void>;
  /** The poll has ended. With `hasMore` another one of its group is woken. */
  done(waiter: Waiter, hasMore: boolean): Promise<void>;
}
