import type { Expired } from "../../../../shared/kernel/attempts.ts";
import { decodeStaleOrExpired, type StaleConfig } from "../../../../shared/redis/cached-config.ts";
import { withClock } from "../../../../shared/redis/clock.ts";
import type { RedisReply } from "../../../../shared/redis/port.ts";
import { integer, list, MalformedReply, text } from "../../../../shared/redis/reply.ts";
import { defineScript } from "../../../../shared/redis/script.ts";
import { decodeConsumer } from "../../identifiers/consumer-name.ts";
import { messageId, parseMessageId, parseProducedAt } from "../../identifiers/message-id.ts";
import discardSource from "./discard.lua";
import lettersSource from "./list.lua";
import redriveSource from "./redrive.lua";

export interface DeadLetter {
  readonly id: string;
  readonly partition: number;
  readonly key: string | null;
  /** JSON text. */
  readonly payload: string;
  readonly deliveries: number;
  /** The consumer that received the message last. */
  readonly consumer: string;
  readonly producedAtMs: number;
  readonly diedAtMs: number;
  readonly lastError: string | undefined;
  readonly isPermanent: boolean;
}

/** A message that a script has just made a dead letter. */
export interface NewDeadLetter {
  readonly id: string;
  /** Its position, in the form of an id. The two differ if the message was redriven. */
  readonly entryId: string;
}

export function decodeNewLetters(reply: RedisReply | undefined): NewDeadLetter[] {
  return list(reply ?? []).map((letter) => {
    const [id, entryId] = list(letter);
    return { id: text(id), entryId: text(entryId) };
  });
}

/** Reads dead letters, the oldest message first. `letters` has those of `ids` that fit into `bytesMax`. */
export const runListDeadLetters = defineScript<
  [group: string, dead: string, letters: string],
  [group: string, limit: number, after: string, age: number | "", bytesMax: number],
  | {
      readonly kind: "found";
      readonly ids: readonly string[];
      readonly letters: readonly DeadLetter[];
    }
  | StaleConfig
>(lettersSource, (reply) => {
  const [kind, names, stored] = list(reply);
  if (kind === "letters") {
    const ids = list(names).map(text);
    const letters = list(stored).map((letter, n) => decodeDeadLetter([ids[n] ?? null, letter]));
    return { kind: "found", ids, letters };
  }
  const correction = decodeStaleOrExpired(reply);
  if (correction.kind === "expired") throw new MalformedReply();
  return correction;
});

export function decodeDeadLetter([name, letter]: readonly RedisReply[]): DeadLetter {
  const id = text(name);
  const position = parseMessageId(id);
  const parts: unknown = JSON.parse(text(letter));
  if (position === null || !Array.isArray(parts)) throw new MalformedReply();
  const [deliveries, diedAtMs, consumer, key, payload, error = "", permanent = 0, , redrivenAtMs] =
    parts as RedisReply[];
  return {
    id: messageId(position),
    partition: position.partition,
    key: text(key) === "" ? null : text(key),
    payload: text(payload),
    deliveries: integer(deliveries),
    consumer: decodeConsumer(text(consumer)),
    producedAtMs: integer(redrivenAtMs ?? parseProducedAt(position.streamId)),
    diedAtMs: integer(diedAtMs),
    lastError: text(error) === "" ? undefined : text(error),
    isPermanent: integer(permanent) === 1,
  };
}

/** Appends dead letters to their partitions again, for their group only. */
export const runRedrive = defineScript<
  [operation: string, group: string, dead: string, letters: string, ...streamsAndMarks: string[]],
  [
    group: string,
    expiresAtMs: number,
    resultUntilMs: number,
    name: string,
    callsListedMax: number,
    bytesMax: number,
    ...letters: (string | number)[],
  ],
  | {
      readonly kind: "redriven";
      readonly redriven: number;
      /** Whether a poll may be waiting for messages of this group. */
      readonly isAwaited: boolean;
      /** A partition reached its size limit, so some dead letters were not redriven. */
      readonly isFull: boolean;
      /** How many of the last ids were skipped because of `bytesMax`. */
      readonly idsLeft: number;
    }
  | StaleConfig
  | Expired
>(withClock(redriveSource), (reply) => {
  const [kind, redriven, isAwaited, isFull, idsLeft] = list(reply);
  if (kind !== "redriven") return decodeStaleOrExpired(reply);
  return {
    kind,
    redriven: integer(redriven),
    isAwaited: integer(isAwaited) === 1,
    isFull: integer(isFull) === 1,
    idsLeft: integer(idsLeft),
  };
});

/** Permanently deletes dead letters. */
export const runDiscard = defineScript<
  [operation: string, group: string, dead: string, letters: string],
  [
    group: string,
    expiresAtMs: number,
    resultUntilMs: number,
    which: "all" | "some",
    ...ids: readonly string[],
  ],
  { readonly kind: "discarded"; readonly discarded: number } | StaleConfig | Expired
>(withClock(discardSource), (reply) => {
  const [kind, discarded] = list(reply);
  return kind === "discarded"
    ? { kind, discarded: integer(discarded) }
    : decodeStaleOrExpired(reply);
});
