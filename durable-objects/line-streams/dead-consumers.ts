/**
 * @module
 * Decides which consumers of a group are dead, and which live consumers take over their messages.
 */
import type { Group } from "../../shared/protocols/line-streams/group-config.ts";
import { CONSUMERS_MAX, consumerTimeoutMs } from "../../shared/protocols/line-streams/limits.ts";
import { PLACEHOLDER_CONSUMER } from "../../shared/protocols/line-streams/reassign.ts";

/** Maximum number of dead consumers handled per maintenance round. The rest wait for the next round. */
export const DEAD_CONSUMERS_PER_ROUND_MAX = 200;
/**
 * Maximum number of idle consumers (dead, with no pending messages) that a group retains. Removing a consumer costs
 * more than a poll, and the consumer may come back.
 */
export const IDLE_CONSUMERS_MAX = 100;

export interface Handover {
  readonly from: string;
  readonly to: string;
}

type GroupSettings = Pick<Group, "visibilityMs">;

/**
 * Pairs each dead consumer with the live consumer that holds the fewest messages, or with `PLACEHOLDER_CONSUMER` if there is no live
 * consumer. Dead consumers without messages are skipped, unless there are more than `IDLE_CONSUMERS_MAX` of them or the group is
 * nearly full.
 */
export function planHandovers(
  fields: ReadonlyMap<string, string>,
  group: GroupSettings,
  nowMs: number,
): Handover[] {
  const { alive, dead } = classifyConsumers(fields, group, nowMs);
  const countPending = (name: string) => Number(fields.get(`c ${name}`) ?? 0);
  const pendingByConsumer = new Map(alive.map(({ name }) => [name, countPending(name)] as const));
  const idle = dead.filter(({ name }) => countPending(name) === 0);
  const isFull = alive.length + dead.length > CONSUMERS_MAX - IDLE_CONSUMERS_MAX;
  const removed =
    idle.length > IDLE_CONSUMERS_MAX || isFull
      ? dead
      : dead.filter(({ name }) => countPending(name) > 0);
  return removed.slice(0, DEAD_CONSUMERS_PER_ROUND_MAX).map(({ name: from }) => {
    const [to = PLACEHOLDER_CONSUMER] =
      [...pendingByConsumer].sort(([, a], [, b]) => a - b)[0] ?? [];
    pendingByConsumer.set(to, (pendingByConsumer.get(to) ?? 0) + countPending(from));
    return { from, to };
  });
}

/**
 * Returns the time until the first live consumer counts as dead, assuming no further activity. Null if there is no live
 * consumer.
 */
export function nextDeathInMs(
  fields: ReadonlyMap<string, string>,
  group: GroupSettings,
  nowMs: number,
): number | null {
  const { alive } = classifyConsumers(fields, group, nowMs);
  if (alive.length === 0) return null;
  // For a consumer in a long poll, the last-seen time is the end of its wait, which is in the future.
  const seenAtMs = Math.min(...alive.map(({ seenMs }) => seenMs));
  return seenAtMs + consumerTimeoutMs(group.visibilityMs) - nowMs;
}

/** Splits the group's consumers into live and dead, each sorted by name. */
export function classifyConsumers(
  fields: ReadonlyMap<string, string>,
  { visibilityMs }: GroupSettings,
  nowMs: number,
): Record<"alive" | "dead", { name: string; seenMs: number }[]> {
  const aliveSinceMs = nowMs - consumerTimeoutMs(visibilityMs);
  const consumers = [...fields]
    .filter(([field]) => field.startsWith("s "))
    .map(([field, seen]) => ({ name: field.slice(2), seenMs: Number(seen) }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return {
    alive: consumers.filter(({ seenMs }) => seenMs > aliveSinceMs),
    dead: consumers.filter(({ seenMs }) => seenMs <= aliveSinceMs),
  };
}
