/**
 * @module
 * Producers and consumers of one topic, in this process. They die at random, and record the history of their calls.
 */
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { type Random, sleep } from "../../../shared/kernel/time.ts";
import { messageId } from "../identifiers/message-id.ts";
import { encodeReceipt, type ReceiptStatus } from "../identifiers/receipt.ts";
import type { Delivery } from "../poll.ts";
import { ACK, type Calls, createCalls, GROUP, nack } from "./calls.ts";
import type { Fixture } from "./fixture.ts";
import type { History, HistoryEvent, SettledEvent } from "./history.ts";

export interface WorkloadOptions {
  readonly messages: number;
  readonly consumers: number;
  readonly keys: number;
  readonly isOrdered: boolean;
  readonly maxDeliveries: number;
  readonly maxLength?: number;
  readonly random: Random;
  readonly waitMs?: number;
  /** Probability that a consumer dies while holding messages. */
  readonly dies: number;
  /** Probability that a consumer returns a message and then still tries to acknowledge it. */
  readonly putsBack: number;
}

const BATCH = 10;
const POLL = 10;
const VISIBILITY_MS = 1_000;
/** After this much quiet time, every remaining message has become due. */
const QUIET_MS = 1_600;
const RUN_MS_MAX = 45_000;
/** Pause of a consumer that found nothing. */
const IDLE_MS = 40;
const TICK_MS = 20;

/** A clock that leaves out the time in which the process does not run, so that a stall is not mistaken for quiet. */
function runningClock() {
  let [elapsedMs, readAtMs] = [0, performance.now()];
  const now = () => {
    const nowMs = performance.now();
    elapsedMs += Math.min(nowMs - readAtMs, 2 * TICK_MS);
    readAtMs = nowMs;
    return elapsedMs;
  };
  const ticks = setInterval(now, TICK_MS);
  return { now, stop: () => clearInterval(ticks) };
}

export async function runWorkload(fixture: Fixture, options: WorkloadOptions): Promise<History> {
  const { isOrdered, maxDeliveries, maxLength = null } = options;
  const calls = createCalls(fixture);
  const topic = await calls.newTopic({ partitions: 2, maxLength });
  await calls.newGroup(topic, { ordered: isOrdered, maxDeliveries, visibilityMs: VISIBILITY_MS });
  const events: HistoryEvent[] = [];
  const { now, stop } = runningClock();
  const run = {
    now,
    calls,
    topic,
    options,
    events,
    isProduced: false,
    busyAtMs: now(),
    endsAtMs: now() + RUN_MS_MAX,
  };
  const consuming = Promise.all(
    Array.from({ length: options.consumers }, (_, which) => consumeAll(run, `c${which}`)),
  );
  await produceAll(run);
  run.isProduced = true;
  run.busyAtMs = now();
  const isQuiet = (await consuming.finally(stop)).every(Boolean);
  await fixture.settled();
  const { stored, letters } = await remains(fixture, topic);
  return {
    events,
    isOrdered,
    maxDeliveries,
    stored: maxLength === null ? stored : null,
    letters,
    isQuiet,
  };
}

interface Run {
  readonly now: () => number;
  readonly calls: Calls;
  readonly topic: string;
  readonly options: WorkloadOptions;
  readonly events: HistoryEvent[];
  isProduced: boolean;
  /** When a consumer last received or settled a message. */
  busyAtMs: number;
  readonly endsAtMs: number;
}

async function produceAll({ calls, topic, options, events, now }: Run): Promise<void> {
  const { messages, keys, random } = options;
  for (let from = 0; from < messages; from += BATCH) {
    const batch = Array.from({ length: Math.min(BATCH, messages - from) }, (_, at) => ({
      key: `k${Math.floor(random() * keys)}`,
      payload: `m${from + at}`,
    }));
    for (let isDone = false; !isDone;) {
      const startMs = now();
      const answer = await answerOf(
        calls.produce(
          topic,
          batch.map(({ key, payload }) => [key, payload] as const),
          { key: `batch-${from}` },
        ),
      );
      isDone = answer?.kind === "appended";
      if (!isDone) await sleep(20);
      const span = { startMs, endMs: now(), isAnswered: true };
      if (isDone) for (const one of batch) events.push({ kind: "produced", ...one, ...span });
    }
  }
}

/** True if the messages ran out, false if the time ran out first. */
async function consumeAll(run: Run, name: string): Promise<boolean> {
  const { calls, topic, options, events, now } = run;
  const { random, waitMs = 0 } = options;
  for (let lives = 0; now() < run.endsAtMs;) {
    const startMs = now();
    const consumer = `${name}-${lives}`;
    const polled = await answerOf(calls.poll(topic, { consumer, max: POLL, waitMs }));
    const messages = polled?.kind === "messages" ? polled.messages : [];
    if (polled !== null) {
      const seen = messages.map(toSeenMessage);
      const hasWaited = waitMs > 0;
      events.push({
        kind: "delivered",
        consumer,
        hasWaited,
        messages: seen,
        startMs,
        endMs: now(),
      });
    }
    if (messages.length > 0) run.busyAtMs = now();
    else if (run.isProduced && polled !== null && startMs - run.busyAtMs > QUIET_MS) return true;
    else await sleep(IDLE_MS);
    if (messages.length > 0 && random() < options.dies) {
      lives += 1;
      continue;
    }
    await settleAll(run, messages);
    // A stalled store may apply a nack much later, so the quiet time starts only now.
    if (messages.length > 0) run.busyAtMs = now();
  }
  return false;
}

async function settleAll(
  { calls, topic, options, events, now }: Run,
  messages: readonly Delivery[],
) {
  const { random, putsBack } = options;
  const back = messages.filter(() => random() < putsBack);
  const done = messages.filter((message) => !back.includes(message));
  const settle = async (what: "ack" | "nack", some: readonly Delivery[]) => {
    if (some.length === 0) return;
    const startMs = now();
    const settlement = what === "ack" ? ACK : nack();
    const statuses = await answerOf(calls.settle(topic, some, settlement));
    const span = { startMs, endMs: now() };
    for (const [which, message] of some.entries()) {
      events.push(settledOf(what, message, statuses?.[which] ?? null, span));
    }
  };
  await settle("nack", back);
  await settle("ack", done);
  await sleep(random() * 5);
  // Simulates a consumer that has lost track of what it did.
  await settle("ack", back);
}

function settledOf(
  what: "ack" | "nack",
  message: Delivery,
  status: ReceiptStatus | null,
  span: { readonly startMs: number; readonly endMs: number },
): SettledEvent {
  const payload = String(JSON.parse(message.payload));
  return { kind: "settled", what, payload, receipt: encodeReceipt(message), status, ...span };
}

export function toSeenMessage(message: Delivery) {
  return {
    id: messageId(message),
    payload: String(JSON.parse(message.payload)),
    deliveries: message.deliveries,
    receipt: encodeReceipt(message),
  };
}

/** Null when the outcome is unknown. */
async function answerOf<Reply>(call: Promise<Reply>): Promise<Reply | null> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof UpstreamError) return null;
    throw error;
  }
}

async function remains(fixture: Fixture, topic: string) {
  const redis = fixture.inspect();
  const keys = fixture.keys(topic);
  const stored: string[] = [];
  for (const partition of [0, 1]) {
    const entries = await redis.command(["XRANGE", keys.stream(partition), "-", "+"]);
    for (const [, fields] of entries as [string, string[]][]) {
      stored.push(String(JSON.parse(fields[1] ?? "null")));
    }
  }
  const letters = await redis.command(["HVALS", keys.group(GROUP).letters]);
  return {
    stored,
    letters: (letters as string[]).map((letter) => {
      const [deliveries, , , , payload] = JSON.parse(letter) as [number, ...string[]];
      return { deliveries, payload: String(JSON.parse(payload ?? "null")) };
    }),
  };
}
