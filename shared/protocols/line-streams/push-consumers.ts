/**
 * @module
 * The names under which the Durable Object of a handler or webhook stores its state and receives messages.
 */

/** The storage key of the object's state, whose field `of` names its group. */
export const CONSUMER_STATE_KEY = "consumed";
/** The consumer name under which the object receives messages. It may append `-2`, `-3` and so on. */
export const CONSUMER_NAME = "worker";
