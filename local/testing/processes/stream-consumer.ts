/**
 * @module
 * A line-streams consumer in a separate process, which a test can kill at any moment. It polls and acknowledges
 * messages, and logs each event of the history as one line before acting on it.
 *
 * It nacks messages whose payload ends with `!`, until they are dead-lettered.
 */
import { writeSync } from "node:fs";

/** The configuration that the parent process passes in `STREAM_CONSUMER`. */
export interface ConsumerConfig {
  /** The URL of the consumer group. */
  readonly url: string;
  readonly key: string;
  readonly consumer: string;
}

interface Message {
  readonly id: string;
  readonly payload: string;
  readonly deliveries: number;
  readonly receipt: string;
}

const STDOUT = 1;
const POLL = { max: 50, waitMs: 1_000 };
const PAUSE_MS = 50;

const { STREAM_CONSUMER = "null" } = process.env;
const { url, key, consumer } = JSON.parse(STREAM_CONSUMER) as ConsumerConfig;

for (;;) await turn();

async function turn(): Promise<void> {
  const startMs = Date.now();
  const polled = await post<{ messages: Message[] }>("poll", { consumer, ...POLL });
  if (polled.status !== 200) {
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    return;
  }
  const { messages } = polled.body;
  if (messages.length === 0) return;
  logEvent({
    kind: "delivered",
    consumer,
    hasWaited: false,
    messages,
    startMs,
    endMs: Date.now() + 1,
  });
  const poisoned = messages.filter(({ payload }) => payload.endsWith("!"));
  await settle(
    "ack",
    messages.filter((message) => !poisoned.includes(message)),
  );
  await settle("nack", poisoned);
}

async function settle(what: "ack" | "nack", messages: readonly Message[]): Promise<void> {
  if (messages.length === 0) return;
  const startMs = Date.now();
  const about = ({ payload, receipt }: Message) => ({ kind: "settled", what, payload, receipt });
  // Log an unknown outcome first, because the call may take effect even if the process dies before the response.
  for (const message of messages)
    logEvent({ ...about(message), status: null, startMs, endMs: startMs });
  const receipts = messages.map(({ receipt }) => receipt);
  const { status, body } = await post<{ results?: { status: string }[] }>(what, { receipts });
  const span = { startMs, endMs: Date.now() + 1 };
  for (const [index, message] of messages.entries()) {
    const settled = status === 409 ? "stale" : (body.results?.[index]?.status ?? null);
    logEvent({ ...about(message), status: settled, ...span });
  }
}

function logEvent(event: object): void {
  writeSync(STDOUT, `${JSON.stringify(event)}\n`);
}

async function post<Body>(call: string, body: object): Promise<{ status: number; body: Body }> {
  const response = await fetch(`${url}/${call}`, {
    method: "POST",
    headers: { Authorization: `Bearer ${key}`, "Content-Type": "application/json" },
    body: JSON.stringify(body),
  });
  return { status: response.status, body: (await response.json()) as Body };
}
