/**
 * @module
 * What senders and a topic's maintenance need to know about the Durable Object of a handler or webhook.
 */

/** The storage key of the object's state, whose field `of` names its group. */
export const CONSUMER_STATE_KEY = "consumed";
/** The storage key under which the object records that it has stored its group in Redis. */
export const DEFINITION_STORAGE_KEY = "defined";
/** The consumer name under which the object receives messages. It may append `-2`, `-3` and so on. */
export const CONSUMER_NAME = "worker";
/** The object's longest pause between two fetches while Redis is unavailable. */
export const BACKOFF_MS_MAX = 300_000;

export interface ConsumersDescription {
  /** The topic's groups that have a handler or webhook in the object's Worker. */
  readonly declared: readonly string[];
  /** Whether this is the object of a group that has, or once had, a handler or webhook. */
  readonly hasConsumed: boolean;
  readonly lineage?: Lineage | undefined;
}

/** What a group's object knows about the renames of its handler (`durable-objects/line-streams/lineage.ts`). */
export interface Lineage {
  readonly group: string;
  /** The topic's groups in the code that the object saw last. */
  readonly declared: readonly string[];
  /** Those that do the group's work. Until it leaves the code, that is the group itself. */
  readonly heirs: readonly string[];
  /** Whether the object has stored the group in Redis, and has not seen code without it since. */
  readonly isActive: boolean;
  /** The heirs have taken over. */
  readonly isRetired?: true;
  /** The group was last active before format 23, so `heirs` also lists the groups that were declared beside it. */
  readonly lacksSiblings?: true;
  /** When an object from before format 23 was upgraded, and the end of its last announcement until then. */
  readonly upgrade?: { readonly atMs: number; readonly announcedUntilMs: number } | undefined;
  /** Before format 23, sends were announced to the object, but it never stored its group. */
  readonly wasOnlyAnnounced?: true | undefined;
}
