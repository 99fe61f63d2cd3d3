/**
 * @module
 * One maintenance round for a topic: reassigns the messages of dead consumers and trims old messages. It also computes
 * when the next round will have work, assuming that the topic stays unused until then.
 *
 * A round may run twice, late or not at all. A dead consumer's messages are redelivered after their visibility timeout
 * anyway, and producers trim too. A round with nothing to do reads the hashes of the topic and its groups. It also runs
 * the trim script if the topic has a `maxLength`, or if a message may have outlived its retention.
 *
 * A Worker requests a round when it polls, writes to a topic with `retentionMs`, sets a limit or deletes a group. The
 * next round is due when the first live consumer could be dead or a message expires, but no sooner than 30 s later. No
 * round is scheduled if there are no live consumers and nothing to trim, or if the topic was deleted. A failed round is
 * retried after a minute and then with exponential backoff, or when the topic is used again.
 *
 * Only these rounds apply the default retention. It deletes nothing but handled messages, so polls request enough of them.
 *
 * A group that has stopped consuming is logged if it holds expired messages, or more than `maxLength`
 * (`abandoned-groups.ts`). So are delayed messages that nobody polls for, by a round that is scheduled for when they
 * are overdue. None is scheduled just to repeat a warning.
 *
 * A message is deleted up to 1/12 of `retentionMs` late. In a topic without writes, one that is acknowledged even later
 * is deleted once its group's consumers have been inactive for three times `visibilityMs`, and at least 30 s.
 */

import { attemptRead, attemptWrite } from "../../shared/kernel/attempts.ts";
import { isUpstreamSubrequestLimit } from "../../shared/kernel/errors.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import { parseGroup } from "../../shared/protocols/line-streams/group-config.ts";
import {
  partitionKeys,
  RETIRED,
  type TopicKeys,
  topicKeys,
} from "../../shared/protocols/line-streams/keys.ts";
import { CONSUMERS_MAX, PENDING_MAX } from "../../shared/protocols/line-streams/limits.ts";
import { runReassign } from "../../shared/protocols/line-streams/reassign.ts";
import { trimmingSource } from "../../shared/protocols/line-streams/script-parts.ts";
import {
  hasDefaultRetention,
  listPartitions,
  parseTopic,
  RETENTION_MS_DEFAULT,
  type Topic,
} from "../../shared/protocols/line-streams/topic-config.ts";
import { withClock } from "../../shared/redis/clock.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import { integer, list, MalformedReply, text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import {
  type Suspicion,
  WARNING_INTERVAL_MS,
  warnIfOverdue,
  warnIfStopped,
} from "./abandoned-groups.ts";
import { DEAD_CONSUMERS_PER_ROUND_MAX, nextDeathInMs, planHandovers } from "./dead-consumers.ts";
import { configOf, readHash, type StoreAccess, type WatchedTopic } from "./stored-topic.ts";
import trimSource from "./trim.lua";

/** Approximate maximum number of messages that one script call trims for `maxLength`. */
const TRIM_BATCH_SIZE = 1_000;
/** Maximum number of trim script calls per round. */
const TRIM_CALLS_MAX = 64;
/**
 * Maximum number of rounds per retention period in a topic without writes. Its messages are therefore deleted slightly
 * late.
 */
const ROUNDS_PER_RETENTION = 24;
/** Takes the place of a group's name for a warning about the whole topic. */
const WHOLE_TOPIC = "";

/** Records that no trim is due before `untilMs`, as long as the topic has this configuration. */
export interface NextExpiry {
  readonly config: string;
  readonly untilMs: number;
}

export interface MaintenanceContext extends StoreAccess {
  /** The next expiry, as found by an earlier round. */
  readonly unexpired?: NextExpiry | undefined;
  /** When earlier rounds last warned about each group. */
  readonly warnedAtMs?: ReadonlyMap<string, number> | undefined;
  /**
   * The groups' earliest `delayed` field when an earlier round found no delayed message. The check is skipped until that
   * time, so that occasional polls cost no more. It is a week ahead at most, and a message that is due sooner changes it.
   */
  readonly undelayedUntilMs?: number | undefined;
  /** The groups that seemed to have stopped in the previous round. */
  readonly suspects?: ReadonlyMap<string, Suspicion> | undefined;
  /** Whether this Worker has a handler or webhook for one of the topic's groups. */
  readonly isDeclared?: (group: string) => boolean;
  readonly newId: () => string;
}

export interface MaintenanceResult {
  /** Groups that now have messages to deliver. */
  readonly dueGroups: readonly string[];
  /** Time until the next round has work, or null if it never will. */
  readonly nextInMs: number | null;
  /** The next expiry, if this round determined it. Pass it to later rounds. */
  readonly unexpired?: NextExpiry | undefined;
  /** Set if this round found no delayed message. Pass it to later rounds. */
  readonly undelayedUntilMs?: number | undefined;
  /** The recent warnings, if this round added one. Pass them to later rounds. */
  readonly warnedAtMs?: ReadonlyMap<string, number> | undefined;
  /** The groups that seem to have stopped. Pass them to the next round. */
  readonly suspects: ReadonlyMap<string, Suspicion>;
}

/** Runs one round. Returns null if the topic no longer exists. */
export async function maintainTopic(
  context: MaintenanceContext,
  watchedTopic: WatchedTopic,
): Promise<MaintenanceResult | null> {
  const keys = topicKeys(watchedTopic, watchedTopic.topic);
  const fields = await readHash(context, keys.topic);
  const topic = configOf(fields, parseTopic);
  if (topic === null) return null;
  const dueGroups: string[] = [];
  let nextInMs = Number.POSITIVE_INFINITY;
  let unexpired: NextExpiry | undefined;
  let undelayedUntilMs: number | undefined;
  const nowMs = context.attempts.clock();
  const recentWarnings = [...(context.warnedAtMs ?? [])].filter(
    ([, atMs]) => nowMs - atMs < WARNING_INTERVAL_MS,
  );
  const warnedAtMs = new Map(recentWarnings);
  const suspects = new Map<string, Suspicion>();
  const groups = new Map<string, ReadonlyMap<string, string>>();
  try {
    for (const [field, value] of fields) {
      if (!field.startsWith("g ") || value === RETIRED) continue;
      const name = field.slice(2);
      const groupFields = await readHash(context, keys.group(name).group);
      groups.set(name, groupFields);
      const reassignment = await reassignDeadConsumers(context, keys, name, groupFields);
      if (reassignment.moved > 0) dueGroups.push(name);
      nextInMs = Math.min(nextInMs, reassignment.nextInMs);
    }
    const trimmed = await trimOldMessages(context, keys, topic);
    nextInMs = Math.min(nextInMs, trimmed.nextInMs);
    unexpired = trimmed.unexpired;
    for (const [group, groupFields] of groups) {
      const holdsExpired = trimmed.holders?.includes(group);
      if (!(holdsExpired || trimmed.lengthHolders?.includes(group)) || warnedAtMs.has(group))
        continue;
      const holder = {
        ...watchedTopic,
        group,
        fields: groupFields,
        retentionMs: holdsExpired ? (topic.retentionMs ?? RETENTION_MS_DEFAULT) : null,
        isDeclared: context.isDeclared?.(group) ?? false,
      };
      const result = await warnIfStopped(context, holder, context.suspects?.get(group));
      if (result === "warned") warnedAtMs.set(group, nowMs);
      else {
        nextInMs = Math.min(nextInMs, result.inMs);
        if (result.suspicion) suspects.set(group, result.suspicion);
      }
    }
    const noneDueUntilMs = Math.min(
      ...[...groups.values()].map((group) => Number(group.get("delayed") ?? 0)),
    );
    const isNoneDue = noneDueUntilMs === context.undelayedUntilMs && nowMs < noneDueUntilMs;
    if (!warnedAtMs.has(WHOLE_TOPIC) && !isNoneDue) {
      const result = await warnIfOverdue(context, watchedTopic, groups);
      if (result === "warned") warnedAtMs.set(WHOLE_TOPIC, nowMs);
      else if (result === "none") undelayedUntilMs = noneDueUntilMs;
      else nextInMs = Math.min(nextInMs, result);
    }
  } catch (error) {
    if (!isUpstreamSubrequestLimit(error)) throw error;
    // The next round does the rest.
    nextInMs = 0;
  }
  return {
    dueGroups,
    nextInMs: nextInMs === Number.POSITIVE_INFINITY ? null : nextInMs,
    unexpired,
    undelayedUntilMs,
    warnedAtMs: warnedAtMs.size > recentWarnings.length ? warnedAtMs : undefined,
    suspects,
  };
}

/** Moves the messages of dead consumers to live consumers, and removes the dead consumers. */
async function reassignDeadConsumers(
  context: MaintenanceContext,
  keys: TopicKeys,
  name: string,
  fields: ReadonlyMap<string, string>,
) {
  const groupKeys = keys.group(name);
  const group = configOf(fields, parseGroup);
  if (group === null) return { moved: 0, nextInMs: Number.POSITIVE_INFINITY };
  // The local clock is accurate enough to rule out dead consumers, which saves a `TIME` command.
  let nowMs = context.attempts.clock();
  if (planHandovers(fields, group, nowMs).length > 0) nowMs = await readStoreTimeMs(context);
  const handovers = planHandovers(fields, group, nowMs);
  let nextInMs = nextDeathInMs(fields, group, nowMs) ?? Number.POSITIVE_INFINITY;
  if (handovers.length === DEAD_CONSUMERS_PER_ROUND_MAX) nextInMs = 0;
  const partitions = listPartitions(group);
  let moved = 0;
  for (const { from, to } of handovers) {
    const operation = keys.operation(workerOperationId(context.newId()));
    const { reply } = await attemptWrite("redis", context.attempts, ({ timeoutMs, expiresAtMs }) =>
      runReassign(
        evenIfFull(context.redis),
        [operation, groupKeys.group, ...partitionKeys(keys, groupKeys, partitions)],
        [
          group.text,
          expiresAtMs,
          expiresAtMs + RESULT_MARGIN_MS,
          name,
          from,
          to,
          0,
          PENDING_MAX,
          "remove",
          1,
          PENDING_MAX,
          CONSUMERS_MAX,
        ],
        { timeoutMs },
      ),
    );
    if (reply.kind !== "moved") continue;
    moved += reply.moved;
    // Back off exponentially, because the remaining messages may wait hours for their retry. A poll redelivers them
    // when they are due anyway, so a paused group needs no further round.
    const inactiveMs = nowMs - Number(fields.get(`s ${from}`));
    if (reply.left > 0 && !fields.has("paused")) nextInMs = Math.min(nextInMs, inactiveMs);
  }
  return { moved, nextInMs };
}

/** Trims old messages, and returns when there will be more to trim, and which groups keep it from trimming more. */
async function trimOldMessages(
  { redis, attempts, unexpired }: MaintenanceContext,
  keys: TopicKeys,
  topic: Topic,
): Promise<{
  readonly nextInMs: number;
  readonly unexpired?: NextExpiry;
  readonly holders?: readonly string[];
  readonly lengthHolders?: readonly string[];
}> {
  const { text: config, partitions, maxLength } = topic;
  const isDefault = hasDefaultRetention(topic);
  const retentionMs = isDefault ? RETENTION_MS_DEFAULT : topic.retentionMs;
  if (maxLength === null && retentionMs === null) return { nextInMs: Number.POSITIVE_INFINITY };
  const nowMs = attempts.clock();
  const roundMs = (retentionMs ?? 0) / ROUNDS_PER_RETENTION;
  if (maxLength === null && unexpired?.config === config && nowMs < unexpired.untilMs) {
    return { nextInMs: Math.max(unexpired.untilMs - nowMs, roundMs) };
  }
  const streams = listPartitions({ partitions }).map(keys.stream);
  const trim = () =>
    runTrim(
      evenIfFull(redis),
      [keys.topic, ...streams],
      [config, maxLength ?? 0, retentionMs ?? 0, TRIM_BATCH_SIZE, Number(isDefault)],
    );
  let result = await trim();
  for (let trims = 1; result.hasMore && trims < TRIM_CALLS_MAX; trims += 1) result = await trim();
  const { trimmed, tooOldInMs, hadOld, hasMore, ...holding } = result;
  if (hasMore) return { nextInMs: 0 };
  if (retentionMs === null || (trimmed === 0 && tooOldInMs === null)) {
    return { nextInMs: Number.POSITIVE_INFINITY, ...holding };
  }
  const nextInMs = Math.max(tooOldInMs ?? 0, roundMs);
  // Otherwise, a quiet topic would pay for a trim with every message. A group that holds messages back is still watched.
  if (isDefault && holding.holders.length === 0) {
    // `tooOldInMs` leaves out the partitions that were just trimmed.
    const inMs = hadOld ? roundMs : nextInMs;
    return { nextInMs: inMs, unexpired: { config, untilMs: nowMs + inMs } };
  }
  if (hadOld || tooOldInMs === null) return { nextInMs, ...holding };
  return { nextInMs, unexpired: { config, untilMs: nowMs + tooOldInMs } };
}

async function readStoreTimeMs({ redis, attempts }: MaintenanceContext): Promise<number> {
  const reply = await attemptRead(attempts, (timeoutMs) => redis.command(["TIME"], { timeoutMs }));
  const [seconds] = list(reply);
  return integer(seconds) * 1_000;
}

const runTrim = defineScript<
  [topic: string, ...streams: string[]],
  [topic: string, lengthMax: number, retentionMs: number, trimMax: number, needsGroup: number],
  {
    readonly trimmed: number;
    readonly tooOldInMs: number | null;
    readonly hadOld: boolean;
    readonly hasMore: boolean;
    readonly holders: readonly string[];
    readonly lengthHolders: readonly string[];
  }
>(withClock(trimmingSource(trimSource)), (reply) => {
  const [kind, trimmed, tooOldInMs, hadOld, hasMore, holders, lengthHolders] = list(reply);
  if (kind === "stale")
    return {
      trimmed: 0,
      tooOldInMs: 0,
      hadOld: true,
      hasMore: false,
      holders: [],
      lengthHolders: [],
    };
  if (kind !== "trimmed") throw new MalformedReply();
  const inMs = integer(tooOldInMs);
  return {
    trimmed: integer(trimmed),
    tooOldInMs: inMs < 0 ? null : inMs,
    hadOld: hadOld === 1,
    hasMore: hasMore === 1,
    holders: list(holders).map(text),
    lengthHolders: list(lengthHolders).map(text),
  };
});
