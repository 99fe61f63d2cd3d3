/**
 * @module
 * What a topic's maintenance needs to know about the Durable Object of a handler or webhook.
 */

/** The storage key of the object's state, whose field `of` names its group. */
export const CONSUMER_STATE_KEY = "consumed";
/** The consumer name under which the object receives messages. It may append `-2`, `-3` and so on. */
export const CONSUMER_NAME = "worker";
/** The object's longest pause between two fetches while Redis is unavailable. */
export const BACKOFF_MS_MAX = 300_000;
