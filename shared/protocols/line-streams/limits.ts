/** Maximum number of consumers in one group. */
export const CONSUMERS_MAX = 1_000;
/** Maximum number of unacknowledged messages per consumer. */
export const PENDING_MAX = 1_000;
/**
 * Maximum number of a consumer's unacknowledged messages in one partition, safely below Upstash's limit of 1,000.
 * `pending-limit.lua` enforces it.
 */
export const PARTITION_PENDING_MAX = 900;

export const VISIBILITY_MS_MIN = 1_000;
export const VISIBILITY_MS_MAX = 3_600_000;
export const DELIVERIES_MAX = 100;
/** Maximum timeout of one handler call. */
export const TIMEOUT_MS_MAX = 86_400_000;

/** Defaults for the settings that a group's definition omits. They apply to every way of defining a group. */
export const GROUP_DEFAULTS = {
  from: "earliest",
  visibilityMs: 30_000,
  maxDeliveries: 10,
} as const;

export const PARTITIONS_MAX = 64;
/** The default and the maximum of `maxLength`. */
export const LENGTH_MAX = 10_000_000;
export const RETENTION_MS_MAX: number = 365 * 86_400_000;

/** How long a consumer may be inactive before it counts as dead, as a multiple of its group's visibility timeout. */
const CONSUMER_TIMEOUT_FACTOR = 3;
/** Lower bound on that inactivity timeout. It exceeds the longest wait of a poll. */
const CONSUMER_TIMEOUT_MS_MIN = 30_000;

/** Minimum interval between two maintenance rounds of a topic. */
export const MAINTENANCE_MS_MIN = 30_000;

/** Returns how long a consumer can be inactive (no poll, no `extend`) before it counts as dead. */
export function consumerTimeoutMs(visibilityMs: number): number {
  return Math.max(CONSUMER_TIMEOUT_MS_MIN, CONSUMER_TIMEOUT_FACTOR * visibilityMs);
}
