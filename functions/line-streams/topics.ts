/**
 * @module
 * Creates, changes, reads and lists topics.
 */

import { attemptRead, attemptWrite } from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import {
  type Again,
  readConfig,
  rememberConfig,
  type Stale,
  withConfig,
} from "../../shared/redis/cached-config.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import type { RedisCallOptions, RedisReply } from "../../shared/redis/port.ts";
import { decodedRead, integer, list, text } from "../../shared/redis/reply.ts";
import { keysOf, type NoSuchTopic, type StreamsAccess, tell, topicConfig } from "./context.ts";
import { rowsOf } from "./redis/reply-rows.ts";
import {
  type PutMode,
  runIndexTopics,
  runListTopics,
  runPutTopic,
  type TopicPut,
} from "./redis/topics/topic-scripts.ts";
import {
  guessTopic,
  hasLimits,
  isGuess,
  limitDifferences,
  limitsText,
  PARTITIONS_DEFAULT,
  partitionsOf,
  type StoredTopic,
  storedTopic,
  TOPICS_MAX,
  type Topic,
  type TopicDefinition,
  type TopicLimits,
} from "./topic-config.ts";

export interface TopicSettings extends TopicLimits {
  /** Default: those of the existing topic, or `PARTITIONS_DEFAULT` for a new one. */
  readonly partitions?: number | undefined;
}

/**
 * Creates a topic, or changes its limits. `differs` when it has another number of partitions: then nothing has changed. One
 * round trip, or two if the limits change and the number of partitions is omitted, unusual and not cached.
 *
 * @param definitionRevision from 1. With it, only a definition with a lower one or with none is replaced: a topic with a higher
 * one is `unchanged`, and other limits with an equal one are `same_revision`. Without it, the stored one stays
 */
export async function putTopic(
  access: StreamsAccess,
  name: string,
  settings: TopicSettings,
  definitionRevision = 0,
): Promise<TopicPut> {
  const mode = settings.partitions === undefined ? "limits" : "change";
  const putWith = (partitions: number) =>
    put(access, name, { ...settings, partitions }, { mode, definitionRevision });
  if (settings.partitions !== undefined) return await putWith(settings.partitions);
  const cached = access.topics.get(keysOf(access, name).topic, access.attempts.clock());
  const first = await putWith(cached?.partitions ?? PARTITIONS_DEFAULT);
  return first.kind === "differs" ? await putWith(first.topic.partitions) : first;
}

/** How often one call may find no topic and create it. */
const CREATIONS_MAX = 2;

interface TopicCallOptions extends RedisCallOptions {
  /** `send` takes a guess (`isGuess`), so a topic that is not cached costs no round trip. */
  readonly mayGuess?: true;
}

/**
 * Calls `send` with the cached topic until the store agrees with it. Creates the topic if there is none, unless the call carries
 * a definition: `no_such_topic` tells its caller to store that, as it does if the topic does not have its limits yet.
 */
export async function withTopic<Reply extends { readonly kind: string }>(
  access: StreamsAccess,
  name: string,
  { mayGuess, ...options }: TopicCallOptions,
  send: (topic: Topic) => Promise<Reply | Stale | Again>,
): Promise<Reply | NoSuchTopic | { readonly kind: "too_many_topics" }> {
  const { definition } = access;
  if (definition === null) return NO_SUCH_TOPIC;
  const config = {
    ...topicConfig(access, name),
    guess: mayGuess && (() => guessTopic(definition)),
  };
  const lacksLimits = (topic: Topic) =>
    definition?.isStored === false &&
    !isGuess(topic) &&
    limitDifferences(topic, definition).length > 0;
  const cached = access.topics.get(config.key, access.attempts.clock());
  // Only the store can tell: the definition is being stored right now.
  if (cached && lacksLimits(cached)) access.topics.delete(config.key);
  for (let creations = 0; creations <= CREATIONS_MAX; creations += 1) {
    const reply = await withConfig<Topic, Reply | NoSuchTopic>(
      access,
      config,
      options,
      async (topic) => (lacksLimits(topic) ? NO_SUCH_TOPIC : await send(topic)),
    );
    if (reply !== null) return reply;
    if (definition !== undefined) return NO_SUCH_TOPIC;
    const made = await ensureTopic(access, name);
    if (made.kind === "too_many_topics") return made;
  }
  throw new UpstreamError({ dependency: "redis", fault: "refused", outcome: "not_applied" });
}

const NO_SUCH_TOPIC: NoSuchTopic = { kind: "no_such_topic" };

/** Creates a topic with default limits unless there is one. */
function ensureTopic(access: StreamsAccess, name: string): Promise<TopicPut> {
  const definition = { partitions: PARTITIONS_DEFAULT, maxLength: null, retentionMs: null };
  return put(access, name, definition, { mode: "keep", definitionRevision: 0 });
}

async function put(
  access: StreamsAccess,
  name: string,
  definition: TopicDefinition,
  { mode, definitionRevision }: { mode: PutMode; definitionRevision: number },
): Promise<TopicPut> {
  const keys = keysOf(access, name);
  const operation = keys.operation(workerOperationId(access.newId()));
  const revision = access.newId();
  const { reply } = await attemptWrite("redis", access.attempts, ({ timeoutMs, expiresAtMs }) =>
    runPutTopic(
      evenIfFull(access.redis),
      [
        operation,
        keys.topics,
        keys.topicNames,
        keys.delayed,
        keys.delayedMessages,
        keys.topic,
        ...partitionsOf(definition).map(keys.mark),
      ],
      [
        name,
        revision,
        definition.partitions,
        limitsText(definition),
        expiresAtMs,
        expiresAtMs + RESULT_MARGIN_MS,
        TOPICS_MAX,
        mode,
        definitionRevision,
      ],
      { timeoutMs },
    ),
  );
  if (!("topic" in reply)) return reply;
  rememberConfig(access, topicConfig(access, name), reply.topic.text);
  if (reply.kind === "created" || !hasLimits(reply.topic)) return reply;
  // Also when nothing has changed: perhaps the call that changed it could not tell the monitor. A program stores its
  // definition again every minute, and does not wait for that.
  if (reply.kind !== "changed" && definitionRevision > 0) {
    access.afterReply(({ monitor }) => monitor.watch(name, 0));
  } else await tell(access, (monitor) => monitor.watch(name, 0));
  return reply;
}

/** Reads a topic, and how many of its messages are delayed; null when there is none. Three commands in parallel. */
export async function readTopic(
  access: StreamsAccess,
  name: string,
): Promise<{ readonly topic: StoredTopic; readonly delayed: number } | null> {
  const keys = keysOf(access, name);
  return await attemptRead(access.attempts, async (timeoutMs) => {
    const numberOf = (reply: Promise<RedisReply>) =>
      decodedRead(async () => integer((await reply) ?? 0));
    const [topic, delayed, defined] = await Promise.all([
      readConfig(access, topicConfig(access, name), { timeoutMs }),
      numberOf(access.redis.command(["ZCARD", keys.delayed], { timeoutMs, mayBeBehind: true })),
      numberOf(access.redis.command(["HGET", keys.mark(0), "defined"], { timeoutMs })),
    ]);
    return topic === null ? null : { topic: storedTopic(topic, defined), delayed };
  });
}

export interface Registered {
  readonly topic: Topic;
  /** Names of its groups, sorted. */
  readonly groups: readonly string[];
}

const GROUP_FIELD = "g ";

/** Reads a topic with the names of its groups; null when there is none. One round trip. */
export async function readRegistered(
  access: StreamsAccess,
  name: string,
  options: RedisCallOptions,
): Promise<Registered | null> {
  return await decodedRead(async () => {
    const reply = await access.redis.command(["HGETALL", keysOf(access, name).topic], options);
    const rows = rowsOf(list(reply), 2).map(([field, value]) => [text(field), value] as const);
    const config = rows.find(([field]) => field === "config")?.[1];
    if (config === undefined) return null;
    const topic = rememberConfig(access, topicConfig(access, name), text(config));
    if (topic === null) return null;
    const groups = rows
      .filter(([field]) => field.startsWith(GROUP_FIELD))
      .map(([field]) => field.slice(GROUP_FIELD.length));
    return { topic, groups: groups.sort() };
  });
}

export interface NamesPage {
  /** The beginning of each name. */
  readonly prefix: string;
  readonly limit: number;
  /** The name before the page; empty for the first page. */
  readonly after: string;
}

/** Behind every character that a name can have. */
const LAST = "\x7f";

/**
 * The names of the tenant's topics, sorted; `next` is null on the last page. One round trip, whose cost depends on the page.
 * After an earlier version has created or deleted topics, one call reads all names, and they are indexed after its reply.
 */
export async function listTopics(
  access: StreamsAccess,
  { prefix, limit, after }: NamesPage,
): Promise<{ readonly topics: readonly string[]; readonly next: string | null }> {
  const { topics, topicNames } = keysOf(access, "");
  const from = after >= prefix && after !== "" ? `(${after}` : `[${prefix}`;
  const to = prefix === "" ? "+" : `(${prefix}${LAST}`;
  const found = await attemptRead(access.attempts, async (timeoutMs) => {
    const page = [from, to, limit + 1] as const;
    const names = await runListTopics(access.redis, [topics, topicNames], [...page], { timeoutMs });
    if (names !== null) return names;
    access.afterReply(({ redis }) => runIndexTopics(redis, [topics, topicNames], []));
    const all = await decodedRead(async () =>
      list(await access.redis.command(["SMEMBERS", topics], { timeoutMs })).map(text),
    );
    return all.filter((name) => name.startsWith(prefix) && name > after).sort();
  });
  const page = found.slice(0, limit);
  return { topics: page, next: found.length > limit ? (page.at(-1) ?? null) : null };
}
