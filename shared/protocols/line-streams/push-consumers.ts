/**
 * @module
 * What senders and a topic's maintenance need to know about the Durable Object of a handler or webhook.
 */

/** The storage key of the object's state, whose field `of` names its group. */
export const CONSUMER_STATE_KEY = "consumed";
/** The consumer name under which the object receives messages. It may append `-2`, `-3` and so on. */
export const CONSUMER_NAME = "worker";
/** The object's longest pause between two fetches while Redis is unavailable. */
export const BACKOFF_MS_MAX = 300_000;

export interface ConsumersDescription {
  /** The topic's groups that have a handler or webhook in the object's Worker. */
  readonly declared: readonly string[];
  /** Whether this is the object of a group that has, or once had, a handler or webhook. */
  readonly hasConsumed: boolean;
}
