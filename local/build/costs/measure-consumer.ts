/**
 * @module
 * Measures the cost of pushing a message to a consumer. A webhook is used in place of `consumers()`, since the same
 * Durable Object delivers to both. The topic has a retention period, and trimming is counted too. The counts depend on
 * when alarms fire, so they are averages; `functions/line-streams/test/consumers/cost.redis.test.ts` pins the
 * individual steps.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "../../../shared/client/index.ts";
import type { CountsByPattern, OperationCounts } from "../../cli/costs/recorded-counts.ts";
import { API_KEY, startMeteredWorker, TENANT } from "./counted-worker.ts";
import { buildCounts } from "./measure.ts";

/** Time for an idle consumer to clear its last alarm. */
const WIND_DOWN_MS = 150_000;
/** Long enough for each message to be delivered and acknowledged on its own. */
const SEND_INTERVAL_MS = 1_000;
const SPACED_MESSAGES = 120;
const BACKLOG_BATCHES = 10;
const BATCH_SIZE = 100;
/** Slow handlers finish one by one, so their messages share no request. */
const SLOW_HANDLER_MS = 500;
/** Each message becomes due halfway between two sends. */
const DELAY_MS = 2_500;

/**
 * Measures delivery, which takes about seven minutes.
 *
 * @param sends the counts of line-streams without a consumer, which are subtracted
 */
export async function measureConsumer(
  sends: CountsByPattern[string],
): Promise<CountsByPattern[string]> {
  const [one, many] = [sends["send a message"], sends[`send a message, ${BATCH_SIZE} at once`]];
  if (!one || !many) throw new Error("Measure the sends of line-streams first.");
  const [lone, spaced, loneDelayed, spacedDelayed, backlog, slow] = await Promise.all([
    measureDelivery({ sends: 1, size: 1, each: one }),
    measureDelivery({ sends: SPACED_MESSAGES, size: 1, each: one }),
    measureDelivery({ sends: 1, size: 1, delayMs: DELAY_MS }),
    measureDelivery({ sends: SPACED_MESSAGES, size: 1, delayMs: DELAY_MS }),
    measureDelivery({ sends: BACKLOG_BATCHES, size: BATCH_SIZE, each: many }),
    measureDelivery({ sends: 2, size: BATCH_SIZE, each: many, handlerMs: SLOW_HANDLER_MS }),
  ]);
  return {
    "deliver to consumers(), after a pause": lone,
    "deliver to consumers(), one at a time": spaced,
    "send with a delay and deliver, after a pause": loneDelayed,
    "send with a delay and deliver, one at a time": spacedDelayed,
    "deliver to a webhook, in a backlog": backlog,
    [`deliver to a webhook, in a backlog, ${SLOW_HANDLER_MS} ms handler`]: slow,
  };
}

interface Traffic {
  readonly sends: number;
  /** Messages in each send. */
  readonly size: number;
  /** What sending one message costs without a consumer. Without it, the result includes the send. */
  readonly each?: OperationCounts;
  readonly delayMs?: number;
  /** The receiver takes from 0.5 to 1.5 times this long. */
  readonly handlerMs?: number;
}

/** Measures the cost per message over a full cycle, from an idle consumer until it is idle again. */
async function measureDelivery({
  sends,
  size,
  each,
  delayMs = 0,
  handlerMs = 0,
}: Traffic): Promise<OperationCounts> {
  let delivered = 0;
  const receiver = createServer((request, response) => {
    delivered += 1;
    const busyMs = handlerMs * (0.5 + ((delivered * 37) % 101) / 100);
    const respond = () => response.end();
    request.resume().on("end", handlerMs > 0 ? () => setTimeout(respond, busyMs) : respond);
  });
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  const webhook = {
    tenant: TENANT,
    topic: "orders",
    group: "mails",
    retentionMs: 86_400_000,
    url: `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`,
    secret: `whsec_${Buffer.alloc(32, 1).toString("base64")}`,
  };
  const worker = await startMeteredWorker(1, { bindings: { WEBHOOKS: JSON.stringify([webhook]) } });
  try {
    const topic = createClient({ url: worker.url, key: API_KEY }).topic(webhook.topic);
    // Creates the topic and the group, and loads the scripts.
    await topic.send(0, { delayMs });
    await sleep(WIND_DOWN_MS);
    const before = { ...(await worker.counts()), workerRequests: 0 };
    for (let sent = 0; sent < sends; sent += 1) {
      await topic.sendAll(Array.from({ length: size }, (_, payload) => ({ payload, delayMs })));
      await sleep(SEND_INTERVAL_MS);
    }
    const messages = sends * size;
    await sleep(WIND_DOWN_MS + (messages * handlerMs) / 4);
    if (delivered !== 1 + messages) {
      throw new Error(`${1 + messages} messages were sent, but ${delivered} were delivered.`);
    }
    const after = { ...(await worker.counts()), workerRequests: sends };
    return buildCounts((name) => {
      const perMessage = (after[name] - before[name]) / messages - (each?.[name] ?? 0);
      return Math.max(0, Number(perMessage.toFixed(1)));
    });
  } finally {
    await worker.stop();
    receiver.close();
  }
}
