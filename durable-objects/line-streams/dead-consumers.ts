/**
 * @module
 * Decides which consumers of a group are dead, and which live ones get their messages.
 */
import { CONSUMERS_MAX, deadAfterMs } from "../../shared/protocols/line-streams/limits.ts";
import { NOBODY } from "../../shared/protocols/line-streams/reassign.ts";

/** Dead consumers of one round of upkeep. The others are left for the next round. */
export const DEAD_MAX = 200;
/** Dead consumers without messages that a group may keep. To remove one costs more than a poll, and it may come back. */
export const IDLE_MAX = 100;

export interface Handover {
  readonly from: string;
  readonly to: string;
}

/** The part of a group's stored configuration that is needed here. Format: `functions/line-streams/group-config.ts`. */
export interface KnownGroup {
  readonly partitions: number;
  readonly visibilityMs: number;
}

/** Null for another format. */
export function knownGroup(text: string): KnownGroup | null {
  const [, partitions, visibilityMs] = /^1 \S+ \d+ (\d+) \S+ (\d+) \d+ [01]$/.exec(text) ?? [];
  if (partitions === undefined || visibilityMs === undefined) return null;
  return { partitions: Number(partitions), visibilityMs: Number(visibilityMs) };
}

/** The part of a topic's stored configuration that is needed here. Format: `functions/line-streams/topic-config.ts`. */
export interface KnownTopic {
  readonly partitions: number;
  readonly maxLength: number | null;
  readonly retentionMs: number | null;
}

/** Null for another format. */
export function knownTopic(text: string): KnownTopic | null {
  const [, partitions, maxLength, retentionMs] =
    /^1 \S+ \d+ (\d+) (\d+|-) (\d+|-)$/.exec(text) ?? [];
  if (partitions === undefined) return null;
  const bound = (written: string | undefined) =>
    written === undefined || written === "-" ? null : Number(written);
  return {
    partitions: Number(partitions),
    maxLength: bound(maxLength),
    retentionMs: bound(retentionMs),
  };
}

/**
 * Pairs each dead consumer with the live one that holds the fewest messages, or with `NOBODY` if none is alive. Dead
 * consumers without messages are left out unless there are many, or the group has hardly any room for new consumers.
 */
export function handovers(
  fields: ReadonlyMap<string, string>,
  group: KnownGroup,
  nowMs: number,
): Handover[] {
  const { alive, dead } = consumersOf(fields, group, nowMs);
  const held = (name: string) => Number(fields.get(`c ${name}`) ?? 0);
  const heldBy = new Map(alive.map(({ name }) => [name, held(name)] as const));
  const idle = dead.filter(({ name }) => held(name) === 0);
  const isFull = alive.length + dead.length > CONSUMERS_MAX - IDLE_MAX;
  const removed =
    idle.length > IDLE_MAX || isFull ? dead : dead.filter(({ name }) => held(name) > 0);
  return removed.slice(0, DEAD_MAX).map(({ name: from }) => {
    const [to = NOBODY] = [...heldBy].sort(([, a], [, b]) => a - b)[0] ?? [];
    heldBy.set(to, (heldBy.get(to) ?? 0) + held(from));
    return { from, to };
  });
}

/** When the first live consumer will be dead if it stays silent; null when none is alive. */
export function nextDeathInMs(
  fields: ReadonlyMap<string, string>,
  group: KnownGroup,
  nowMs: number,
): number | null {
  const { alive } = consumersOf(fields, group, nowMs);
  if (alive.length === 0) return null;
  // For a consumer that rests, this is the end of its rest.
  const seenAtMs = Math.min(...alive.map(({ seenMs }) => seenMs));
  return seenAtMs + deadAfterMs(group.visibilityMs) - nowMs;
}

/** By name. */
function consumersOf(
  fields: ReadonlyMap<string, string>,
  { visibilityMs }: KnownGroup,
  nowMs: number,
) {
  const aliveSinceMs = nowMs - deadAfterMs(visibilityMs);
  const all = [...fields]
    .filter(([field]) => field.startsWith("s "))
    .map(([field, seen]) => ({ name: field.slice(2), seenMs: Number(seen) }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return {
    alive: all.filter(({ seenMs }) => seenMs > aliveSinceMs),
    dead: all.filter(({ seenMs }) => seenMs <= aliveSinceMs),
  };
}
