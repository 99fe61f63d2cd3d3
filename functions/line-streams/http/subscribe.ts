/**
 * @module
 * Streams messages as server-sent events (WHATWG HTML, "Server-sent events").
 *
 * Each event is one delivery. Its data is a message with its receipt, in the same form that a poll returns.
 *
 * Invariants:
 * 1. Delivery is at least once: an unacknowledged event is redelivered after its visibility timeout. A consumer that
 *    reconnects with the id of its last event immediately receives everything that was sent after that event.
 * 2. No messages are fetched for a consumer until it has read the previous ones.
 * 3. The stream ends after `SUBSCRIPTION_MS`, or before it exceeds the subrequest limit of the Workers plan. A browser
 *    then reconnects with the id of its last event.
 */

import { isUpstreamSubrequestLimit, UpstreamError } from "../../../shared/kernel/errors.ts";
import { after, raceTimeout, TimedOut } from "../../../shared/kernel/time.ts";
import { partitionKeys } from "../../../shared/protocols/line-streams/keys.ts";
import { PENDING_MAX } from "../../../shared/protocols/line-streams/limits.ts";
import { listPartitions } from "../../../shared/protocols/line-streams/topic-config.ts";
import { evenIfFull } from "../../../shared/redis/even-if-full.ts";
import {
  isStillConnected,
  mayHaveDisconnected,
  PROBE_COUNT,
} from "../../http/client-disconnect.ts";
import { warnOfFailure } from "../../runtime/log.ts";
import { type ConsumeResult, consume, returnUndelivered } from "../consume.ts";
import {
  type GroupName,
  getTopicKeys,
  type NoSuchGroup,
  type StreamsContext,
  writeToGroup,
} from "../context.ts";
import { encodeConsumer } from "../identifiers/consumer-name.ts";
import type { MessagePosition } from "../identifiers/message-id.ts";
import { type Delivery, type FetchedMessages, type FetchOptions, WAIT_MS_MAX } from "../poll.ts";
import { type ResumeResult, runResume } from "../redis/settle-scripts.ts";
import { serializeMessage } from "./message-json.ts";

const SUBSCRIPTION_MS = 5 * 60_000;
/** Interval of keep-alive comments on an idle connection: one in the middle of each wait, and one at its end. */
const HEARTBEAT_MS = WAIT_MS_MAX / 2;
const HEARTBEAT = ": still here\n\n";
/** Maximum number of messages per poll. */
const POLL_MESSAGES_MAX = 20;
/** Time that a poll may take in addition to its wait. */
const POLL_MARGIN_MS = 2_000;
/** Pause after a rejection such as `too_many_pending`. */
const REJECTED_PAUSE_MS = 1_000;
/** How long a browser waits before it reconnects. */
const RECONNECT_DELAY_MS = 1_000;
/** The reconnection delay after the stream has ended normally. */
const RECONNECT_AFTER_END_MS = 10;
/** Subrequests reserved for returning messages to the group. */
const SUBREQUESTS_RESERVED = 5;
/**
 * Lower bound for the subrequest limit that this isolate learns. The smallest Workers plan allows 50 subrequests, so
 * hitting the limit sooner means that the enclosing app has used some of them.
 */
const SUBREQUEST_LIMIT_MIN = 40;

/** The subrequest limit of the Workers plan. It is unknown until a subscription in this isolate hits it. */
const learnedPlanLimit = { sentMax: Number.POSITIVE_INFINITY };

export interface Subscriber extends GroupName {
  readonly consumer: string;
}

export interface Subscription extends Subscriber {
  /** The group's revision. The stream ends when the group is deleted, even if it is recreated under the same name. */
  readonly revision: string;
  /** The latest time at which the stream ends. It never lasts longer than `SUBSCRIPTION_MS`. */
  readonly endsAtMs?: number;
}

/** Makes the messages that were sent after the consumer's last event due immediately. One round trip. */
export async function resume(
  context: StreamsContext,
  { topic, group: name, consumer }: Subscriber,
  { claimedAtMs, nonce, unsent }: EventId,
): Promise<ResumeResult | NoSuchGroup> {
  const keys = getTopicKeys(context, topic);
  const groupKeys = keys.group(name);
  return await writeToGroup(context, topic, name, (group, { operation, until, timeoutMs }) =>
    runResume(
      evenIfFull(context.redis),
      [operation, groupKeys.group, ...partitionKeys(keys, groupKeys, listPartitions(group))],
      [
        group.text,
        ...until,
        name,
        encodeConsumer(consumer),
        PENDING_MAX,
        claimedAtMs,
        nonce,
        ...unsent.map(({ partition, streamId }) => `${partition + 1} ${streamId}`),
      ],
      { timeoutMs },
    ),
  );
}

/**
 * Yields the text of the event stream, until the caller disconnects or the subscription's time is up.
 *
 * @param createContext creates a context with the given deadline
 */
export async function* streamEvents(
  subscription: Subscription,
  createContext: (deadlineMs: number) => StreamsContext,
  signal: AbortSignal,
): AsyncGenerator<string> {
  const { clock, sleep } = createContext(POLL_MARGIN_MS).attempts;
  const { endsAtMs = Number.POSITIVE_INFINITY } = subscription;
  const closesAtMs = Math.min(endsAtMs, clock() + SUBSCRIPTION_MS);
  const returnUnsent = (messages: readonly Delivery[]) =>
    returnUndelivered(createContext(POLL_MARGIN_MS), subscription, messages);
  let subrequestCount = 0;
  yield `retry: ${RECONNECT_DELAY_MS}\n\n`;
  while (
    clock() < closesAtMs &&
    subrequestCount < learnedPlanLimit.sentMax - SUBREQUESTS_RESERVED &&
    !signal.aborted
  ) {
    const waitMs = Math.min(WAIT_MS_MAX, closesAtMs - clock());
    const pollOptions = { ...subscription, max: POLL_MESSAGES_MAX, waitMs };
    const startedAtMs = clock();
    const context = createContext(POLL_MARGIN_MS + waitMs);
    const result = yield* withHeartbeat(
      consumeUntilSubrequestLimit(context, pollOptions, signal),
      returnUnsent,
    );
    subrequestCount += context.sent();
    if (result === null) {
      learnedPlanLimit.sentMax = Math.max(subrequestCount, SUBREQUEST_LIMIT_MIN);
      break;
    }
    if (result.kind === "no_such_group" || signal.aborted) return;
    if (result.kind !== "messages") {
      yield `: ${result.kind}\n\n`;
      await sleep(REJECTED_PAUSE_MS);
    } else if (result.messages.length === 0) yield HEARTBEAT;
    else {
      const tookMs = clock() - startedAtMs;
      yield* generateEvents(result, { tookMs, signal }, returnUnsent);
    }
  }
  if (subrequestCount > SUBREQUESTS_RESERVED) yield `retry: ${RECONNECT_AFTER_END_MS}\n\n`;
}

/**
 * Awaits a poll, yielding a heartbeat if it takes long. If the client disconnects at the heartbeat, the poll's messages
 * are returned to the group.
 */
async function* withHeartbeat(
  poll: Promise<ConsumeResult | null>,
  returnUnsent: (unsent: readonly Delivery[]) => void,
): AsyncGenerator<string, ConsumeResult | null> {
  try {
    return await raceTimeout(after, HEARTBEAT_MS, poll);
  } catch (error) {
    if (!(error instanceof TimedOut)) throw error;
  }
  let wasHeartbeatRead = false;
  try {
    yield HEARTBEAT;
    wasHeartbeatRead = true;
  } finally {
    const result = wasHeartbeatRead ? null : await poll.catch(() => null);
    if (result?.kind === "messages" && result.messages.length > 0) returnUnsent(result.messages);
  }
  return await poll;
}

/** Like `consume`, but returns null if the request has run out of subrequests. In that case it holds no messages. */
async function consumeUntilSubrequestLimit(
  context: StreamsContext,
  options: FetchOptions,
  signal: AbortSignal,
): Promise<ConsumeResult | null> {
  try {
    return await consume(context, options, signal);
  } catch (error) {
    if (isUpstreamSubrequestLimit(error)) return null;
    // The response has started with 200, so nothing else reports the failure.
    if (error instanceof UpstreamError)
      warnOfFailure("line-streams: a subscription was cut off", error, context.space.tenant);
    throw error;
  }
}

interface ConnectionState {
  readonly tookMs: number;
  readonly signal: AbortSignal;
}

/** Yields an event for each message. If the client disconnects, the unsent messages are returned to the group. */
async function* generateEvents(
  { messages, claimedAtMs, hasWaited = false }: FetchedMessages,
  { tookMs, signal }: ConnectionState,
  returnUnsent: (unsent: readonly Delivery[]) => void,
): AsyncGenerator<string> {
  let unsent = messages;
  try {
    const probes = mayHaveDisconnected({ hasWaited, tookMs }) ? PROBE_COUNT : 0;
    for (let probe = 0; probe < probes; probe += 1) {
      yield ":\n\n";
      if (!(await isStillConnected(signal))) return;
    }
    for (const message of messages) {
      unsent = unsent.slice(1);
      yield formatEvent(message, { claimedAtMs, nonce: message.nonce, unsent });
    }
  } finally {
    if (unsent.length > 0) returnUnsent(unsent);
  }
}

/** A line break in JSON text is always between tokens, so a `data:` line can end there. */
function formatEvent(message: Delivery, id: EventId): string {
  const data = serializeMessage(message).replace(/\r\n?|\n/g, "\ndata: ");
  return `id: ${encodeEventId(id)}\nevent: message\ndata: ${data}\n\n`;
}

/**
 * The id of a server-sent event. A reconnecting consumer sends it back, which identifies what the consumer has missed.
 * The id holds the time and nonce of the delivery, and the messages that were claimed in the same fetch but not yet
 * sent.
 *
 *     1.<claimedAtMs>.<nonce>.<partition>:<stream id>,…
 */
export interface EventId {
  /** When the messages were claimed, by the store's clock. */
  readonly claimedAtMs: number;
  readonly nonce: string;
  readonly unsent: readonly MessagePosition[];
}

const EVENT_ID_CHARACTERS_MAX = 2_048;

const EVENT_ID = /^1\.(\d{1,15})\.([A-Za-z0-9_-]{16,64})\.((?:\d{1,2}:\d{1,15}-\d{1,15},)*)$/;

export function encodeEventId({ claimedAtMs, nonce, unsent }: EventId): string {
  const unsentText = unsent.map(({ partition, streamId }) => `${partition}:${streamId},`).join("");
  return `1.${claimedAtMs}.${nonce}.${unsentText}`;
}

/** Returns null for text that `encodeEventId` cannot have produced. */
export function decodeEventId(text: string): EventId | null {
  if (text.length > EVENT_ID_CHARACTERS_MAX) return null;
  const [, claimedAt, nonce, unsentText] = EVENT_ID.exec(text) ?? [];
  if (nonce === undefined || unsentText === undefined) return null;
  const unsent = unsentText
    .split(",")
    .filter((position) => position !== "")
    .map((position) => {
      const [partition, streamId = ""] = position.split(":");
      return { partition: Number(partition), streamId };
    });
  return { claimedAtMs: Number(claimedAt), nonce, unsent };
}
