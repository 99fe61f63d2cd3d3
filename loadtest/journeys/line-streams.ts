/**
 * @module
 * Streams under load: half produces, a quarter polls, a quarter acknowledgements, on one topic. The content of every reply is
 * checked. After the load a second group must receive every message once and in order for each key, and the first group must
 * have nothing left.
 */
import exec from "k6/execution";
import { groupCalls, topicCalls } from "../../local/testing/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import type { Observation } from "../protocol/k6-output.ts";
import type { Client } from "./lib/client.ts";
import { finding, isObject, judged, listIn, require } from "./lib/expect.ts";
import { defineJourney, type FinishedRun, type Run } from "./lib/journey.ts";
import { isBehind, type Message, messageViolations, step } from "./models/messages.ts";

export const meta = {
  pattern: "line-streams",
  workload:
    "50 % produces of one message, 25 % polls of up to 20 messages, 25 % acknowledgements; 200 keys chosen by Zipf 0.99, four partitions, two groups",
  verifies:
    "an unused group receives every message once and in order for each key, and the group of the load has no message left and no dead letter",
  consistency: "session",
  operations: [
    { id: "produce", label: "Produce a message", kind: "write", share: 0.5, storeCommands: 7 },
    { id: "poll", label: "Poll", kind: "write", share: 0.25, storeCommands: 24 },
    { id: "ack", label: "Acknowledge", kind: "write", share: 0.25, storeCommands: 22 },
  ],
  needsAdmin: true,
  sideRequests: 1_300,
  sideCommands: 120_000,
} as const satisfies JourneyMeta;

const SHARES = meta.operations.map((operation) => operation.share);
const [PRODUCE, POLL, ACK] = [0, 1, 2] as const;

const PARTITIONS = 4;
const POLL_MAX = 20;
const PAGE = 100;
const RECEIPTS_MAX = 100;
/** The visibility timeout is longer than a load, so no message is delivered twice. */
const WORK = { from: "earliest", visibilityMs: 3_600_000, maxDeliveries: 10 };
const AUDIT = { from: "earliest", visibilityMs: 60_000, maxDeliveries: 10, ordered: true };

const topic = (run: Run) => topicCalls(`lab-${run.id}`);
const group = (run: Run, name: "work" | "audit", consumer = "") =>
  groupCalls(`lab-${run.id}`, name, consumer);

export const { options, setup, run, teardown } = defineJourney({
  meta,
  setup: prepare,
  request,
  leave(service, run) {
    while (held.length > 0) acknowledge(service, run);
  },
  verify,
  cleanUp: (service, run) => service.sendAll([topic(run).delete()]),
});

function prepare(service: Client, run: Run): Observation[] {
  for (const create of [
    topic(run).create({ partitions: PARTITIONS }),
    group(run, "work").create(WORK),
    group(run, "audit").create(AUDIT),
  ]) {
    require(service.sendAll([create])[0], [200, 201], `creating ${create.path}`);
  }
  return [];
}

/** The receipts of this virtual user, and its last message on each partition. */
const held: string[] = [];
const lastIdOn = new Map<number, string>();
const partitionOf = new Map<string, number>();

function request(service: Client, run: Run, index: number) {
  const { operation: drawn, key } = step(run.seed, index, SHARES);
  const operation = drawn === ACK && held.length === 0 ? POLL : drawn;
  if (operation === PRODUCE) return { operation, ...produce(service, run, index, key) };
  return { operation, ...(operation === POLL ? poll : acknowledge)(service, run) };
}

function produce(service: Client, run: Run, index: number, key: string) {
  const call = topic(run).send({ key, payload: { index, key } });
  const reply = service.send({ ...call, idempotencyKey: `lab-${run.id}-${index}` });
  return judged(reply, [201], ({ partition }) => {
    if (typeof partition !== "number") return { wrong: "wrong_answer: the partition is missing" };
    const known = partitionOf.get(key) ?? partition;
    partitionOf.set(key, partition);
    if (known === partition) return { wrong: null };
    return { wrong: `wrong_partition: ${key} is on ${known} and ${partition}` };
  });
}

function poll(service: Client, run: Run) {
  const consumer = `vu-${exec.vu.idInTest}`;
  const reply = service.send(group(run, "work").poll({ consumer, max: POLL_MAX, waitMs: 0 }));
  return judged(reply, [200], (body) => {
    const messages = messagesOf(body);
    if (messages === null) return { wrong: "wrong_answer: the list of messages is missing" };
    for (const { receipt } of messages) held.push(receipt);
    return { wrong: judgePoll(run, messages) };
  });
}

interface Delivered extends Message {
  readonly deliveries: number;
  readonly receipt: string;
}

function judgePoll(run: Run, messages: readonly Delivered[]): string | null {
  if (messages.length > POLL_MAX) return `wrong_page: ${messages.length} messages`;
  for (const { id, partition, key, index, deliveries } of messages) {
    const wanted = step(run.seed, index, SHARES);
    if (wanted.operation !== PRODUCE || wanted.key !== key)
      return `wrong_message: ${id} is not one that this load produced`;
    if (deliveries !== 1) return `handed_out_twice: ${id} was delivered ${deliveries} times`;
    const last = lastIdOn.get(partition);
    if (last !== undefined && !isBehind(id, last)) return `wrong_order: ${id} came after ${last}`;
    lastIdOn.set(partition, id);
  }
  return null;
}

function acknowledge(service: Client, run: Run) {
  const receipts = held.splice(0, RECEIPTS_MAX);
  const reply = service.send(group(run, "work").ack({ receipts }));
  return judged(reply, [200], ({ results }) => {
    const settled = Array.isArray(results) ? results.map((result) => result?.status) : [];
    if (settled.length === receipts.length && settled.every((status) => status === "ok")) {
      return { wrong: null };
    }
    return { wrong: `wrong_answer: acknowledgements returned ${settled.join(" ")}` };
  });
}

function verify(service: Client, run: FinishedRun) {
  const expected = { seed: run.seed, indexes: run.indexes, shares: SHARES, produced: PRODUCE };
  const audited = drain(service, run, "audit");
  const consumers = groupStats(service, run).find((stats) => stats["group"] === "work")?.[
    "consumers"
  ];
  if (Array.isArray(consumers)) {
    service.sendAll(consumers.map(({ consumer }) => group(run, "work", consumer).leave()));
  }
  drain(service, run, "work");
  const wrong = messageViolations(expected, audited);
  const findings = [
    finding("every message exists once, with its key and in order", audited.length, wrong),
    finding(
      "no message is undelivered, unacknowledged or a dead letter",
      2,
      leftovers(service, run),
    ),
  ];
  return { findings, final: [] };
}

/** Polls and acknowledges all messages that a group still has. */
function drain(service: Client, run: Run, name: "work" | "audit"): Delivered[] {
  const { poll, ack } = group(run, name);
  const drained: Delivered[] = [];
  for (;;) {
    const [polled] = service.sendAll([poll({ consumer: "teardown", max: PAGE, waitMs: 0 })]);
    const messages = messagesOf(polled?.json());
    if (messages === null || messages.length === 0) return drained;
    drained.push(...messages);
    service.sendAll([ack({ receipts: messages.map(({ receipt }) => receipt) })]);
  }
}

const groupStats = (service: Client, run: Run) =>
  listIn(service.sendAll([topic(run).stats()])[0], "groups");

function leftovers(service: Client, run: Run): string[] {
  const groups = groupStats(service, run);
  if (groups.length !== 2) return [`there are ${groups.length} groups instead of 2`];
  return groups.flatMap((stats) =>
    ["lag", "pending", "dead"]
      .filter((what) => stats[what] !== 0)
      .map((what) => `group ${stats["group"]} has ${what} ${stats[what]}`),
  );
}

function messagesOf(body: unknown): Delivered[] | null {
  const messages = isObject(body) ? body["messages"] : null;
  if (!Array.isArray(messages)) return null;
  const sound = messages.every(
    (message) =>
      isObject(message) &&
      typeof message["id"] === "string" &&
      typeof message["receipt"] === "string" &&
      isObject(message["payload"]),
  );
  if (!sound) return null;
  return messages.map((message) => ({ ...message, index: Number(message.payload.index) }));
}
