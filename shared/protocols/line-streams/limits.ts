/** Consumers of one group. */
export const CONSUMERS_MAX = 1_000;
/** Unacknowledged messages of one consumer. */
export const PENDING_MAX = 1_000;
/** Of these, in one partition: a margin below Upstash's 1,000. `pending-limit.lua` enforces it. */
export const PARTITION_PENDING_MAX = 900;

export const VISIBILITY_MS_MIN = 1_000;
export const VISIBILITY_MS_MAX = 3_600_000;
export const DELIVERIES_MAX = 100;
/** Of one call of a handler. */
export const TIMEOUT_MS_MAX = 86_400_000;

/** The settings of a group whose definition omits them, however it is defined. */
export const GROUP_DEFAULTS = {
  from: "earliest",
  visibilityMs: 30_000,
  maxDeliveries: 10,
} as const;

export const PARTITIONS_MAX = 64;
/** The default and the maximum of `maxLength`. */
export const LENGTH_MAX = 10_000_000;
export const RETENTION_MS_MAX: number = 365 * 86_400_000;

/** In visibility times of its group. */
const SILENCE_MAX = 3;
/** Longer than any poll waits. */
const SILENCE_MS_MIN = 30_000;

/** The shortest time between two rounds of upkeep of a topic. */
export const MAINTENANCE_MS_MIN = 30_000;

/** How long a consumer can be silent (no poll, no `extend`) before it counts as dead. */
export function deadAfterMs(visibilityMs: number): number {
  return Math.max(SILENCE_MS_MIN, SILENCE_MAX * visibilityMs);
}
