/**
 * @module
 * Messages as server-sent events (WHATWG HTML, "Server-sent events").
 *
 * Each event is one delivery. Its data is a message in the form that poll returns, with its receipt.
 *
 * Invariants:
 *
 * 1. At least once: an event that is not acknowledged is delivered again after its visibility time. A consumer that
 *    reconnects with the id of its last event receives at once what was sent after that event.
 * 2. No messages are taken for a consumer before it has read the last ones.
 * 3. The stream ends after `SUBSCRIPTION_MS`, or before it has sent more requests than the Workers plan allows. A browser then
 *    reconnects with the id of its last event.
 */

import { isUpstreamSubrequestLimit } from "../../../shared/kernel/errors.ts";
import { after } from "../../../shared/kernel/time.ts";
import { TimedOut, within } from "../../../shared/kernel/timeout.ts";
import { partitionKeys } from "../../../shared/protocols/line-streams/keys.ts";
import { PENDING_MAX } from "../../../shared/protocols/line-streams/limits.ts";
import { evenIfFull } from "../../../shared/redis/even-if-full.ts";
import { isStillThere, mayHaveGone, PROBES } from "../../http/client-disconnect.ts";
import { type Consumed, consume, giveBack } from "../consume.ts";
import {
  type GroupName,
  keysOf,
  type NoSuchGroup,
  type StreamsAccess,
  writeToGroup,
} from "../context.ts";
import { storedConsumer } from "../identifiers/consumer-name.ts";
import { type Delivery, type Messages, WAIT_MS_MAX } from "../poll.ts";
import { type Resumed, runResume } from "../redis/resume-script.ts";
import { partitionsOf } from "../topic-config.ts";
import { messageText } from "./message-json.ts";
import { type EventId, encodeEventId } from "./sse-resume-id.ts";

const SUBSCRIPTION_MS = 5 * 60_000;
/** How often an idle connection gets a comment: in the middle of each wait, and at its end. */
const HEARTBEAT_MS = WAIT_MS_MAX / 2;
const HEARTBEAT = ": still here\n\n";
/** Messages of one look. */
const LOOK_MESSAGES_MAX = 20;
/** How much longer than its wait a look may take. */
const LOOK_MS = 2_000;
/** Pause after a refusal, such as `too_many_pending`. */
const FULL_MS = 1_000;
/** How long a browser waits before it reconnects. */
const RETRY_MS = 1_000;
/** The same after the stream has ended as it should. */
const NEXT_MS = 10;
/** Requests that are left for giving messages back. */
const SENT_SPARE = 5;
/** The smallest plan allows 50. If it ends earlier, an app around this one has sent some. */
const SENT_MIN = 40;

/** What this isolate has found out about the plan: after so many requests it allows no more. */
const plan = { sentMax: Number.POSITIVE_INFINITY };

export interface Subscriber extends GroupName {
  readonly consumer: string;
}

export interface Subscription extends Subscriber {
  /** Of the group. The stream ends when the group is deleted, also if another one gets its name. */
  readonly revision: string;
  /** It may not last longer than this. Default: `SUBSCRIPTION_MS` from its beginning. */
  readonly endsAtMs?: number;
}

/** Returns the messages that the consumer was sent after its last event, so that they are delivered at once. One round trip. */
export async function resume(
  access: StreamsAccess,
  { topic, group: name, consumer }: Subscriber,
  { claimedAtMs, nonce, unsent }: EventId,
): Promise<Resumed | NoSuchGroup> {
  const keys = keysOf(access, topic);
  const groupKeys = keys.group(name);
  return await writeToGroup(access, topic, name, (group, { operation, until, timeoutMs }) =>
    runResume(
      evenIfFull(access.redis),
      [operation, groupKeys.group, ...partitionKeys(keys, groupKeys, partitionsOf(group))],
      [
        group.text,
        ...until,
        name,
        storedConsumer(consumer),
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
 * Yields the text of the stream. Ends when the caller has disconnected or the time is over.
 *
 * @param accessFor gives an access with this deadline
 */
export async function* eventsOf(
  subscription: Subscription,
  accessFor: (deadlineMs: number) => StreamsAccess,
  signal: AbortSignal,
): AsyncGenerator<string> {
  const { clock, sleep } = accessFor(LOOK_MS).attempts;
  const { endsAtMs = Number.POSITIVE_INFINITY } = subscription;
  const lastAtMs = Math.min(endsAtMs, clock() + SUBSCRIPTION_MS);
  const back = (messages: readonly Delivery[]) =>
    giveBack(accessFor(LOOK_MS), subscription, messages);
  let sent = 0;
  yield `retry: ${RETRY_MS}\n\n`;
  while (clock() < lastAtMs && sent < plan.sentMax - SENT_SPARE && !signal.aborted) {
    const waitMs = Math.min(WAIT_MS_MAX, lastAtMs - clock());
    const look = { ...subscription, max: LOOK_MESSAGES_MAX, waitMs };
    const startedAtMs = clock();
    const access = accessFor(LOOK_MS + waitMs);
    const found = yield* withHeartbeat(consumeWithinPlan(access, look, signal), back);
    sent += access.sent();
    if (found === null) {
      plan.sentMax = Math.max(sent, SENT_MIN);
      break;
    }
    if (found.kind === "no_such_group" || signal.aborted) return;
    if (found.kind !== "messages") {
      yield `: ${found.kind}\n\n`;
      await sleep(FULL_MS);
    } else if (found.messages.length === 0) yield HEARTBEAT;
    else {
      const tookMs = clock() - startedAtMs;
      yield* eventTexts(found, { tookMs, signal }, back);
    }
  }
  if (sent > SENT_SPARE) yield `retry: ${NEXT_MS}\n\n`;
}

/** Yields a comment if the poll takes long. If the client leaves at that comment, what the poll receives is given back. */
async function* withHeartbeat(
  poll: Promise<Consumed | null>,
  back: (unsent: readonly Delivery[]) => void,
): AsyncGenerator<string, Consumed | null> {
  try {
    return await within(after, HEARTBEAT_MS, poll);
  } catch (error) {
    if (!(error instanceof TimedOut)) throw error;
  }
  let isRead = false;
  try {
    yield HEARTBEAT;
    isRead = true;
  } finally {
    const found = isRead ? null : await poll.catch(() => null);
    if (found?.kind === "messages" && found.messages.length > 0) back(found.messages);
  }
  return await poll;
}

/** Null if the plan allows this request to ask no more. It has no messages then. */
async function consumeWithinPlan(...options: Parameters<typeof consume>): Promise<Consumed | null> {
  try {
    return await consume(...options);
  } catch (error) {
    if (isUpstreamSubrequestLimit(error)) return null;
    throw error;
  }
}

interface Client {
  readonly tookMs: number;
  readonly signal: AbortSignal;
}

/** Yields an event for each message. Those that the client was not sent, because it has gone, are given back. */
async function* eventTexts(
  { messages, claimedAtMs, hasWaited = false }: Messages,
  { tookMs, signal }: Client,
  back: (unsent: readonly Delivery[]) => void,
): AsyncGenerator<string> {
  let unsent = messages;
  try {
    const probes = mayHaveGone({ hasWaited, tookMs }) ? PROBES : 0;
    for (let probe = 0; probe < probes; probe += 1) {
      yield ":\n\n";
      if (!(await isStillThere(signal))) return;
    }
    for (const message of messages) {
      unsent = unsent.slice(1);
      yield eventText(message, { claimedAtMs, nonce: message.nonce, unsent });
    }
  } finally {
    if (unsent.length > 0) back(unsent);
  }
}

/** A line break in JSON text is always between tokens, so a `data:` line can end there. */
function eventText(message: Delivery, id: EventId): string {
  const data = messageText(message).replace(/\r\n?|\n/g, "\ndata: ");
  return `id: ${encodeEventId(id)}\nevent: message\ndata: ${data}\n\n`;
}
