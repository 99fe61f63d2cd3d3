/**
 * @module
 * The health signals that isolates and the hub exchange in addition to counters, so that the hub can detect failures
 * that affect users.
 */

/** A topic or a store of bloom-sstable: `<tenant>/<name>`. */
export type ResourceName = string;

/** What a request has seen of a topic. Times are by the clock of Redis where it is known. */
export type TopicSign =
  /** A message was appended. With `group`: only this group is known to have one that it has not received. */
  | { readonly kind: "sent"; readonly group?: string; readonly atMs: number }
  /** A consumer has looked for messages, and may now be silent for `silentMs`. */
  | {
      readonly kind: "read";
      readonly group: string;
      readonly atMs: number;
      readonly silentMs: number;
      /** It has received messages, or some wait behind one that is not acknowledged. */
      readonly isBusy: boolean;
      /** It may have left messages behind. */
      readonly hasMore?: boolean;
    }
  /** A consumer is at work: it has acknowledged or returned messages, or extended them by `silentMs`. */
  | { readonly kind: "settled"; readonly group: string; readonly silentMs: number }
  /** The group has received all that was sent until then. */
  | { readonly kind: "received"; readonly group: string; readonly atMs: number }
  /** The group is deleted; without `group`, the topic is. */
  | { readonly kind: "gone"; readonly group?: string };

/** `store`: a store of bloom-sstable was used. */
export type Sign = (TopicSign | { readonly kind: "store" }) & { readonly of: ResourceName };

/** The counter `failure:<cause>` counts the requests that the service has failed. */
export const FAILURE = "failure";

/** Causes that never pass by themselves, so the first failure is an alarm. All others must go on for a while. */
export const LASTING: ReadonlySet<string> = new Set([
  "corrupt",
  "data_lost",
  "durable_object_full",
  "durable_object_refused",
  "internal",
  "not_configured",
  "other_members",
  "partition_full",
  "postgres_empty",
  "postgres_full",
  "postgres_refused",
  "redis_full",
  "redis_refused",
  "store_full",
]);

export interface Failing {
  readonly pattern: string;
  readonly cause: string;
  /** Since the first failure. */
  readonly forMs: number;
  /** The failures alone are enough for an alarm. */
  readonly isAlarm: boolean;
}

export interface StoppedGroup {
  readonly of: ResourceName;
  readonly group: string;
}

export type Gauge = readonly [
  name: string,
  labels: Readonly<Record<string, string>>,
  value: number,
];

/** What the stores shall be asked about. */
export interface StatsRequest {
  /** Those that have used a store since the last survey. */
  readonly patterns: readonly string[];
  readonly topics: readonly { readonly of: ResourceName; readonly groups: readonly string[] }[];
  readonly stores: readonly ResourceName[];
}

export interface Question {
  /** The key that shows that the main Redis still has its data. Null without one. */
  readonly marker: string | null;
  /** The caller shows gauges. For others a survey is due only while a consumer has stopped, or may have. */
  readonly showsGauges: boolean;
}

/** What is to do is given to one caller only, who reports what it has found. */
export interface Watched {
  readonly failing: readonly Failing[];
  readonly stopped: readonly StoppedGroup[];
  readonly isEmptied: boolean;
  readonly gauges: readonly Gauge[];
  /** What to do with the marker. */
  readonly marker: "set" | "read" | null;
  readonly survey: StatsRequest | null;
}

export interface Report {
  readonly marker?: { readonly key: string; readonly isThere: boolean };
  /** By what was asked. They replace its earlier ones. */
  readonly gauges?: Readonly<Record<string, readonly Gauge[]>>;
  readonly signs?: readonly Sign[];
}
