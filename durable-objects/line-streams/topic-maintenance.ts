/**
 * @module
 * One round of maintenance for a topic: reassigns the messages of dead consumers, and trims old messages. It also computes when
 * the next round will have work if nobody uses the topic until then.
 *
 * A round may run twice, late or not at all. A dead consumer's messages are redelivered after their visibility timeout anyway,
 * and producers trim too. A round with nothing to do reads the topic's hash and each group's, and runs the trim script if the
 * topic has a `maxLength`, or if a message may have outlived its retention.
 *
 * A Worker requests a round when it polls, writes to a topic with `retentionMs`, sets a limit or deletes a group. The next is
 * due when the first live consumer can be dead or a message is too old, but not within 30 s. There is none if nobody is alive and
 * nothing can be trimmed, or if the topic was deleted. A failed round is retried after a minute, then with doubling pauses, or
 * when somebody uses the topic.
 *
 * In a topic without writes, a message is deleted up to a twenty-fourth of `retentionMs` late. If it was acknowledged even later,
 * it is deleted once its group's consumers have been silent for three times `visibilityMs`, and at least 30 s.
 */

import { type Attempts, attemptRead, attemptWrite } from "../../shared/kernel/attempts.ts";
import { isUpstreamSubrequestLimit } from "../../shared/kernel/errors.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import {
  partitionKeys,
  type TopicKeys,
  topicKeys,
} from "../../shared/protocols/line-streams/keys.ts";
import { CONSUMERS_MAX, PENDING_MAX } from "../../shared/protocols/line-streams/limits.ts";
import { runReassign } from "../../shared/protocols/line-streams/reassign.ts";
import { trimmingSource } from "../../shared/protocols/line-streams/trimming.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import type { RedisPort } from "../../shared/redis/port.ts";
import { integer, list, MalformedReply, text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import {
  DEAD_MAX,
  handovers,
  type KnownTopic,
  knownGroup,
  knownTopic,
  nextDeathInMs,
} from "./dead-consumers.ts";
import trimSource from "./trim.lua";

/** Messages that one script trims, about. */
const TRIM_MAX = 1_000;
/** Scripts of one round that trim. */
const TRIMS_MAX = 64;
/** Rounds in the retention time of a topic to which nobody writes. So its messages are deleted a little late. */
const ROUNDS_A_RETENTION = 24;

export interface WatchedTopic {
  readonly instance: string;
  readonly tenant: string;
  readonly topic: string;
}

/** Under this topic configuration, no message outlives its retention before `untilMs`. */
export interface Unexpired {
  readonly config: string;
  readonly untilMs: number;
}

export interface MaintenanceParts {
  /** What an earlier round has found. */
  readonly unexpired?: Unexpired | undefined;
  readonly redis: RedisPort;
  readonly attempts: Attempts;
  readonly newId: () => string;
}

export interface MaintenanceResult {
  /** Groups that have got messages to deliver. */
  readonly dueGroups: readonly string[];
  /** When the next round will have something to do; null for never. */
  readonly nextInMs: number | null;
  /** For later rounds, if this one has found out. */
  readonly unexpired?: Unexpired | undefined;
}

/** Runs one round; null when the topic does not exist any more. */
export async function maintainTopic(
  parts: MaintenanceParts,
  watched: WatchedTopic,
): Promise<MaintenanceResult | null> {
  const keys = topicKeys(watched, watched.topic);
  const fields = await hashOf(parts, keys.topic);
  const config = fields.get("config");
  const topic = config === undefined ? null : knownTopic(config);
  if (config === undefined || topic === null) return null;
  const dueGroups: string[] = [];
  let nextInMs = Number.POSITIVE_INFINITY;
  let unexpired: Unexpired | undefined;
  try {
    for (const field of fields.keys()) {
      if (!field.startsWith("g ")) continue;
      const name = field.slice(2);
      const replaced = await replaceDead(parts, keys, name);
      if (replaced.moved > 0) dueGroups.push(name);
      nextInMs = Math.min(nextInMs, replaced.nextInMs);
    }
    const trimmed = await trimOld(parts, keys, { ...topic, config });
    nextInMs = Math.min(nextInMs, trimmed.nextInMs);
    unexpired = trimmed.unexpired;
  } catch (error) {
    if (!isUpstreamSubrequestLimit(error)) throw error;
    // The next round does the rest.
    nextInMs = 0;
  }
  return {
    dueGroups,
    nextInMs: nextInMs === Number.POSITIVE_INFINITY ? null : nextInMs,
    unexpired,
  };
}

/** Moves the messages of dead consumers to live ones, and removes the dead. */
async function replaceDead(parts: MaintenanceParts, keys: TopicKeys, name: string) {
  const groupKeys = keys.group(name);
  const fields = await hashOf(parts, groupKeys.group);
  const config = fields.get("config");
  const group = config === undefined ? null : knownGroup(config);
  if (config === undefined || group === null) {
    return { moved: 0, nextInMs: Number.POSITIVE_INFINITY };
  }
  // This clock is good enough to see that nobody has died, and saves a command.
  let nowMs = parts.attempts.clock();
  if (handovers(fields, group, nowMs).length > 0) nowMs = await storeNowMs(parts);
  const dead = handovers(fields, group, nowMs);
  let nextInMs = nextDeathInMs(fields, group, nowMs) ?? Number.POSITIVE_INFINITY;
  if (dead.length === DEAD_MAX) nextInMs = 0;
  const partitions = Array.from({ length: group.partitions }, (_, partition) => partition);
  let moved = 0;
  for (const { from, to } of dead) {
    const operation = keys.operation(workerOperationId(parts.newId()));
    const { reply } = await attemptWrite("redis", parts.attempts, ({ timeoutMs, expiresAtMs }) =>
      runReassign(
        evenIfFull(parts.redis),
        [operation, groupKeys.group, ...partitionKeys(keys, groupKeys, partitions)],
        [
          config,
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
    // The pauses double, because the rest may wait hours for a retry. A poll redelivers it anyway when it is due.
    const silentMs = nowMs - Number(fields.get(`s ${from}`));
    if (reply.left > 0) nextInMs = Math.min(nextInMs, silentMs);
  }
  return { moved, nextInMs };
}

/** Returns when there will be more to trim. */
async function trimOld(
  { redis, attempts, unexpired }: MaintenanceParts,
  keys: TopicKeys,
  { config, partitions, maxLength, retentionMs }: KnownTopic & { readonly config: string },
): Promise<{ readonly nextInMs: number; readonly unexpired?: Unexpired }> {
  if (maxLength === null && retentionMs === null) return { nextInMs: Number.POSITIVE_INFINITY };
  const nowMs = attempts.clock();
  const roundMs = (retentionMs ?? 0) / ROUNDS_A_RETENTION;
  if (maxLength === null && unexpired?.config === config && nowMs < unexpired.untilMs) {
    return { nextInMs: Math.max(unexpired.untilMs - nowMs, roundMs) };
  }
  const streams = Array.from({ length: partitions }, (_, partition) => keys.stream(partition));
  const trim = () =>
    runTrim(
      evenIfFull(redis),
      [keys.topic, ...streams],
      [config, maxLength ?? 0, retentionMs ?? 0, TRIM_MAX],
    );
  let done = await trim();
  for (let trims = 1; done.trimmed >= TRIM_MAX && trims < TRIMS_MAX; trims += 1)
    done = await trim();
  const { trimmed, tooOldInMs, hadOld } = done;
  if (trimmed >= TRIM_MAX) return { nextInMs: 0 };
  if (retentionMs === null || (trimmed === 0 && tooOldInMs === null)) {
    return { nextInMs: Number.POSITIVE_INFINITY };
  }
  const nextInMs = Math.max(tooOldInMs ?? 0, roundMs);
  if (hadOld || tooOldInMs === null) return { nextInMs };
  return { nextInMs, unexpired: { config, untilMs: nowMs + tooOldInMs } };
}

async function hashOf(
  { redis, attempts }: MaintenanceParts,
  key: string,
): Promise<Map<string, string>> {
  const reply = await attemptRead(attempts, (timeoutMs) =>
    redis.command(["HGETALL", key], { timeoutMs, mayBeBehind: true }),
  );
  const flat = list(reply).map(text);
  const fields = new Map<string, string>();
  for (let at = 0; at < flat.length; at += 2) fields.set(flat[at] ?? "", flat[at + 1] ?? "");
  return fields;
}

async function storeNowMs({ redis, attempts }: MaintenanceParts): Promise<number> {
  const reply = await attemptRead(attempts, (timeoutMs) => redis.command(["TIME"], { timeoutMs }));
  const [seconds] = list(reply);
  return integer(seconds) * 1_000;
}

const runTrim = defineScript<
  [topic: string, ...streams: string[]],
  [topic: string, lengthMax: number, retentionMs: number, trimMax: number],
  { readonly trimmed: number; readonly tooOldInMs: number | null; readonly hadOld: boolean }
>(trimmingSource(trimSource), (reply) => {
  const [kind, trimmed, tooOldInMs, hadOld] = list(reply);
  if (kind === "stale") return { trimmed: 0, tooOldInMs: 0, hadOld: true };
  if (kind !== "trimmed") throw new MalformedReply();
  const inMs = integer(tooOldInMs);
  return { trimmed: integer(trimmed), tooOldInMs: inMs < 0 ? null : inMs, hadOld: hadOld === 1 };
});
