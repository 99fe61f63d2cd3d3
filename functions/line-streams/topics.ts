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
  /** Default: the existing topic's number of partitions, or `PARTITIONS_DEFAULT` for a new topic. */
  readonly partitions?: number | undefined;
}

/**
 * Creates a topic, or changes its limits. Returns `differs`, and changes nothing, if the topic has a different number
 * of partitions. One round trip, or two if the limits change and the number of partitions is omitted, not the default
 * and not cached.
 *
 * @param definitionRevision at least 1. If given, the definition only replaces one with a lower revision or none. A
 * higher stored revision yields `unchanged`, and an equal revision with different limits yields `same_revision`. If
 * omitted, the stored revision is kept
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

/** Maximum number of times that one call recreates a missing topic. */
const CREATIONS_MAX = 2;

interface TopicCallOptions extends RedisCallOptions {
  /** Set if `send` accepts a guessed topic (`isGuess`), which saves a round trip when the topic is not cached. */
  readonly mayGuess?: true;
}

/**
 * Calls `send` with the cached topic, and retries with the stored topic if the cache is stale. Creates a missing topic,
 * unless the call carries a definition. In that case it returns `no_such_topic`, which prompts the caller to store its
 * definition. The same happens if the topic does not have the definition's limits yet.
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
  // Confirm the mismatch with the store, because the definition may have just been stored.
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

/** Creates a topic with default settings, unless it exists. */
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
  // Request maintenance even if nothing changed, because the call that made the change may have failed to. Clients
  // store their definition again every minute, and those calls do not wait for the monitor.
  if (reply.kind !== "changed" && definitionRevision > 0) {
    access.afterReply(({ monitor }) => monitor.watch(name, 0));
  } else await tell(access, (monitor) => monitor.watch(name, 0));
  return reply;
}

/**
 * Reads a topic and its number of delayed messages, or returns null if it does not exist. Three commands in parallel.
 */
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
  /** The names of the topic's groups, sorted. */
  readonly groups: readonly string[];
}

const GROUP_FIELD = "g ";

/** Reads a topic with the names of its groups, or returns null if it does not exist. One round trip. */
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
  readonly prefix: string;
  readonly limit: number;
  /** The last name of the previous page, or empty for the first page. */
  readonly after: string;
}

/** Sorts after every character that a name can contain. */
const LAST = "\x7f";

/**
 * Lists the tenant's topic names in order, with a null `next` on the last page. Takes one round trip, whose cost
 * depends on the page size. After an earlier version has created or deleted topics, one call reads all names and
 * rebuilds the index after its response.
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
