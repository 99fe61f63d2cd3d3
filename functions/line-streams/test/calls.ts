/**
 * @module
 * Shorthands for the most common calls in tests.
 */

import type { GroupDefinition } from "../../../shared/protocols/line-streams/group-config.ts";
import type { TopicDefinition } from "../../../shared/protocols/line-streams/topic-config.ts";
import { type Settlement, settle } from "../acknowledge.ts";
import { type ConsumeResult, consume } from "../consume.ts";
import type { NoSuchGroup, NoSuchTopic } from "../context.ts";
import { putGroup } from "../groups.ts";
import { type Cursor, decodeCursor } from "../identifiers/cursor.ts";
import type { ReceiptStatus } from "../identifiers/receipt.ts";
import type { Listing } from "../listings.ts";
import type { Delivery } from "../poll.ts";
import { type NewMessage, type ProduceResult, produce } from "../produce.ts";
import { putTopic } from "../topics.ts";
import type { Fixture } from "./fixture.ts";

export const GROUP = "group";

/** The default visibility timeout of a test's group. Tests pass it with the store's clock, never by waiting. */
export const VISIBILITY_MS = 30_000;
export const PAST_VISIBILITY_MS = VISIBILITY_MS + 1_000;

export interface PollOptions {
  readonly consumer?: string;
  readonly group?: string;
  readonly max?: number;
  readonly waitMs?: number;
  readonly deadlineMs?: number;
  readonly signal?: AbortSignal;
}

/** A payload, optionally with a key: `"a"` or `["key", "a"]`. */
export type MessageShorthand = string | readonly [key: string, payload: string];

export function createCalls(fixture: Fixture) {
  const poll = (topic: string, options: PollOptions = {}): Promise<ConsumeResult> => {
    const { consumer = "ann", group = GROUP, max = 100, waitMs = 0, deadlineMs = 10_000 } = options;
    const context = fixture.request({ deadlineMs: deadlineMs + waitMs });
    const { signal = new AbortController().signal } = options;
    return consume(context, { topic, group, consumer, max, waitMs }, signal);
  };
  return {
    poll,

    /** Creates a topic with a unique name. */
    async newTopic(definition: Partial<TopicDefinition> = {}): Promise<string> {
      const name = `topic-${crypto.randomUUID()}`;
      const wanted = { partitions: 1, maxLength: null, retentionMs: null, ...definition };
      const { kind } = await putTopic(fixture.request(), name, wanted);
      if (kind !== "created") throw new Error(`the topic is ${kind}`);
      return name;
    },

    async newGroup(
      topic: string,
      definition: Partial<GroupDefinition> & { readonly name?: string } = {},
    ): Promise<void> {
      const { name = GROUP, ...rest } = definition;
      const wanted = {
        from: "earliest",
        visibilityMs: VISIBILITY_MS,
        maxDeliveries: 3,
        ordered: false,
      };
      const { kind } = await putGroup(fixture.request(), topic, name, { ...wanted, ...rest });
      if (kind !== "created") throw new Error(`the group is ${kind}`);
    },

    produce(
      topic: string,
      messages: readonly MessageShorthand[],
      { key = null, deadlineMs = 10_000 }: { key?: string | null; deadlineMs?: number } = {},
    ): Promise<ProduceResult> {
      return produce(fixture.request({ deadlineMs }), topic, messages.map(messageOf), key);
    },

    /** Polls, and throws if the poll is rejected. */
    async take(topic: string, options: PollOptions = {}): Promise<readonly Delivery[]> {
      const polled = await poll(topic, options);
      if (polled.kind !== "messages") throw new Error(`cannot poll: ${polled.kind}`);
      return polled.messages;
    },

    async settle(
      topic: string,
      messages: readonly Delivery[],
      settlement: Settlement,
      group = GROUP,
    ): Promise<readonly ReceiptStatus[]> {
      const reply = await settle(fixture.request(), { topic, group }, messages, settlement);
      if (reply.kind !== "settled") throw new Error(`cannot settle: ${reply.kind}`);
      return reply.statuses;
    },
  };
}

export type Calls = ReturnType<typeof createCalls>;

function messageOf(short: MessageShorthand): NewMessage {
  const [key, text] = typeof short === "string" ? [null, short] : short;
  return { key, payload: JSON.stringify(text) };
}

/** Formats each message as `payload deliveries`. */
export function formatDeliveries(messages: readonly Delivery[]): string[] {
  return messages.map(({ payload, deliveries }) => `${JSON.parse(payload)} ${deliveries}`);
}

export function payloadsOf(messages: readonly Pick<Delivery, "payload">[]): string[] {
  return messages.map(({ payload }) => String(JSON.parse(payload)));
}

const PAGES_MAX = 100;

/** Follows the cursors of a listing, and returns the messages of each page. */
export async function readPages<Message>(
  read: (after: Cursor | undefined) => Promise<Listing<Message> | NoSuchTopic | NoSuchGroup>,
): Promise<(readonly Message[])[]> {
  const pages: (readonly Message[])[] = [];
  let after: Cursor | undefined;
  while (pages.length < PAGES_MAX) {
    const page = await read(after);
    if (page.kind !== "page") throw new Error(`cannot list: ${page.kind}`);
    pages.push(page.messages);
    if (page.cursor === null) return pages;
    after = decodeCursor(page.cursor) ?? undefined;
  }
  throw new Error("the listing does not end");
}

export const ACK: Settlement = { kind: "ack" };
export const nack = (delayMs = 0): Settlement => ({ kind: "nack", delayMs });
export const extend = (visibilityMs: number): Settlement => ({ kind: "extend", visibilityMs });
