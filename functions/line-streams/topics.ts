/**
 * @module
 * Creates, changes, reads and lists topics.
 */
import { attemptRead, attemptWrite } from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { ANSWER_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import {
  type Again,
  readConfig,
  rememberConfig,
  type Stale,
  withConfig,
} from "../../shared/redis/cached-config.ts";
import type { RedisCallOptions } from "../../shared/redis/port.ts";
import { decodedRead, integer, list, text } from "../../shared/redis/reply.ts";
import { keysOf, type StreamsAccess, tell, topicConfig } from "./context.ts";
import { rowsOf } from "./redis/reply-rows.ts";
import {
  runIndexTopics,
  runListTopics,
  runPutTopic,
  type TopicPut,
} from "./redis/topics/topic-scripts.ts";
import {
  limitsText,
  PARTITIONS_DEFAULT,
  partitionsOf,
  TOPICS_MAX,
  type Topic,
  type TopicDefinition,
} from "./topic-config.ts";

/** Creates a topic, or changes its limits. `differs` when it has another number of partitions. One round trip. */
export function putTopic(
  access: StreamsAccess,
  name: string,
  definition: TopicDefinition,
): Promise<TopicPut> {
  return put(access, name, definition, "change");
}

/** How often one call may find no topic and create it. */
const CREATIONS_MAX = 2;

/** Calls `send` with the cached topic until the store agrees with it. Creates the topic if there is none. */
export async function withTopic<Reply extends { readonly kind: string }>(
  access: StreamsAccess,
  name: string,
  options: RedisCallOptions,
  send: (topic: Topic) => Promise<Reply | Stale | Again>,
): Promise<Reply | { readonly kind: "too_many_topics" }> {
  for (let creations = 0; creations <= CREATIONS_MAX; creations += 1) {
    const reply = await withConfig(access, topicConfig(access, name), options, send);
    if (reply !== null) return reply;
    const made = await ensureTopic(access, name);
    if (made.kind === "too_many_topics") return made;
  }
  throw new UpstreamError({ dependency: "redis", fault: "refused", outcome: "not_applied" });
}

/** Creates a topic with default limits unless there is one. */
function ensureTopic(access: StreamsAccess, name: string): Promise<TopicPut> {
  const definition = { partitions: PARTITIONS_DEFAULT, maxLength: null, retentionMs: null };
  return put(access, name, definition, "keep");
}

async function put(
  access: StreamsAccess,
  name: string,
  definition: TopicDefinition,
  mode: "change" | "keep",
): Promise<TopicPut> {
  const keys = keysOf(access, name);
  const operation = keys.operation(workerOperationId(access.newId()));
  const revision = access.newId();
  const { reply } = await attemptWrite("redis", access.attempts, ({ timeoutMs, expiresAtMs }) =>
    runPutTopic(
      access.redis,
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
        expiresAtMs + ANSWER_MARGIN_MS,
        TOPICS_MAX,
        mode,
      ],
      { timeoutMs },
    ),
  );
  if (!("topic" in reply)) return reply;
  rememberConfig(access, topicConfig(access, name), reply.topic.text);
  const { maxLength, retentionMs } = reply.topic;
  // Also when nothing has changed: perhaps the call that changed it could not tell the monitor.
  if (reply.kind !== "created" && (maxLength !== null || retentionMs !== null)) {
    await tell(access, (monitor) => monitor.watch(name, 0));
  }
  return reply;
}

/** Reads a topic, and how many of its messages are delayed; null when there is none. Two commands side by side. */
export async function readTopic(
  access: StreamsAccess,
  name: string,
): Promise<{ readonly topic: Topic; readonly delayed: number } | null> {
  const count = ["ZCARD", keysOf(access, name).delayed] as const;
  return await attemptRead(access.attempts, async (timeoutMs) => {
    const [topic, delayed] = await Promise.all([
      readConfig(access, topicConfig(access, name), { timeoutMs }),
      decodedRead(async () =>
        integer(await access.redis.command(count, { timeoutMs, mayBeBehind: true })),
      ),
    ]);
    return topic === null ? null : { topic, delayed };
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
