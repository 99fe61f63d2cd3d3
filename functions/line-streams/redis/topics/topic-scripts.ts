import type { Expired } from "../../../../shared/kernel/attempts.ts";
import {
  parseTopic,
  type StoredTopic,
  storedTopic,
} from "../../../../shared/protocols/line-streams/topic-config.ts";
import { decodeStaleOrExpired, type StaleConfig } from "../../../../shared/redis/cached-config.ts";
import { withClock } from "../../../../shared/redis/clock.ts";
import { withReplacements } from "../../../../shared/redis/replacements.ts";
import { expired, integer, list, MalformedReply, text } from "../../../../shared/redis/reply.ts";
import { defineScript, joinedSource } from "../../../../shared/redis/script.ts";
import definitionSource from "../definition.lua";
import deleteSource from "./delete-topic.lua";
import indexSource from "./index-topics.lua";
import listSource from "./list-topics.lua";
import putSource from "./put-topic.lua";

export type PutTopicResult =
  | {
      readonly kind: "created" | "changed" | "unchanged" | "differs";
      /** How many times in a row this declaration and the one that it has replaced have alternated. */
      readonly replacements?: number;
      readonly topic: StoredTopic;
    }
  | { readonly kind: "too_many_topics" };

/**
 * `keep` leaves an existing topic unchanged, and so does `release` unless a push consumer owns its limits. `limits` means
 * that the caller did not specify a number of partitions.
 */
export type PutMode = "change" | "limits" | "keep" | "release";

/** Creates a topic, or changes its limits. */
export const runPutTopic = defineScript<
  [
    operation: string,
    topics: string,
    names: string,
    delayed: string,
    messages: string,
    topic: string,
    ...marks: string[],
  ],
  [
    name: string,
    revision: string,
    partitions: number,
    limits: string,
    expiresAtMs: number,
    resultUntilMs: number,
    topicsMax: number,
    mode: PutMode,
    definitionRevision: number | "",
    isOwn: number,
  ],
  PutTopicResult | Expired
>(withClock(withReplacements(joinedSource(definitionSource, putSource))), (reply) => {
  const [kind, definitionRevision, replacements, config] = list(reply);
  switch (kind) {
    case "too_many":
      return { kind: "too_many_topics" };
    case "created":
    case "changed":
    case "unchanged":
    case "differs":
      return {
        kind,
        topic: storedTopic(parseTopic(text(config)), integer(definitionRevision)),
        ...(integer(replacements) > 0 && { replacements: integer(replacements) }),
      };
    default:
      return expired(reply);
  }
});

/** Deletes a topic that has no group. */
export const runDeleteTopic = defineScript<
  [operation: string, topics: string, names: string, topic: string, ...rest: string[]],
  [topic: string, name: string, expiresAtMs: number, resultUntilMs: number],
  { readonly kind: "deleted" | "has_groups" } | StaleConfig | Expired
>(withClock(deleteSource), (reply) => {
  const [kind] = list(reply);
  return kind === "deleted" || kind === "has_groups" ? { kind } : decodeStaleOrExpired(reply);
});

/** Lists topic names in order. Returns null if the index is outdated. */
export const runListTopics = defineScript<
  [topics: string, names: string],
  [from: string, to: string, limit: number],
  readonly string[] | null
>(listSource, (reply) => {
  const [kind, names] = list(reply);
  if (kind === "outdated") return null;
  if (kind !== "names") throw new MalformedReply();
  return list(names).map(text);
});

/** Rebuilds the index of topics. */
export const runIndexTopics = defineScript<[topics: string, names: string], [], void>(
  indexSource,
  () => undefined,
);
