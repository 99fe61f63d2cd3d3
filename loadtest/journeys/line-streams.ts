/**
 * @module
 * Streams under load, on one topic: half of the requests produce, a quarter poll and a quarter acknowledge. The content
 * of every response is checked. After the load, a second group must receive every message exactly once and in order for
 * each key, and the first group must have no messages left.
 */
import exec from "k6/execution";
import { groupCalls, topicCalls } from "../../local/command-support/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import type { Observation } from "../protocol/k6-output.ts";
import type { Client } from "./lib/client.ts";
import { checkResponse, finding, isObject, readListField, requireStatus } from "./lib/expect.ts";
import { defineJourney, type FinishedRun, type Run } from "./lib/journey.ts";
import { isAfter, type Message, messageViolations, planRequest } from "./models/messages.ts";

export const meta = {
  pattern: "line-streams",
  workload:
    "50% produces of one message, 25% polls of up to 20 messages, 25% acknowledgements; one message in 20 fails once and is redelivered; 200 keys chosen by Zipf 0.99, four partitions, two groups",
  workloadVersion: 2,
  verifies:
    "an unused group receives every message once and in order for each key, and the group of the load has no message left and no dead letter",
  consistency: "session",
  operations: [
    { id: "produce", label: "Produce a message", kind: "write", share: 0.5, storeCommands: 7 },
    { id: "poll", label: "Poll", kind: "write", share: 0.25, storeCommands: 24 },
    { id: "ack", label: "Acknowledge", kind: "write", share: 0.225, storeCommands: 22 },
    {
      id: "nack",
      label: "Return a failed message",
      kind: "write",
      share: 0.025,
      storeCommands: 22,
    },
  ],
  evidence: [
    { id: "produced", label: "messages retained", required: "always", isGrowth: true },
    { id: "redelivery", label: "polls that redelivered a failed message", required: "always" },
  ],
  needsAdmin: true,
  overheadRequests: 1_300,
  overheadCommands: 120_000,
} as const satisfies JourneyMeta;

/** If a message has failed, a nack is sent in place of the next acknowledgement. */
const SHARES = [0.5, 0.25, 0.25];
const [PRODUCE, POLL, ACK, NACK] = [0, 1, 2, 3] as const;
/** One message in this many fails on its first delivery. */
const FAILURE_INTERVAL = 20;

const PARTITIONS = 4;
const POLL_BATCH_SIZE = 20;
const DRAIN_BATCH_SIZE = 100;
/** An empty poll that was retried does not show that a group is drained, but this many in a row end the attempt. */
const EMPTY_POLLS_MAX = 8;
const RECEIPTS_MAX = 100;
/** The longest that the service accepts. No caller holds a message this long, unless the response to its poll was lost. */
const VISIBILITY_MS_MAX = 3_600_000;
const WORK_GROUP_OPTIONS = { from: "earliest", visibilityMs: VISIBILITY_MS_MAX, maxDeliveries: 10 };
const AUDIT_GROUP_OPTIONS = {
  from: "earliest",
  visibilityMs: 60_000,
  maxDeliveries: 10,
  ordered: true,
};

const topic = (run: Run) => topicCalls(`lab-${run.id}`);
const group = (run: Run, name: "work" | "audit", consumer = "") =>
  groupCalls(`lab-${run.id}`, name, consumer);

export const { options, setup, run, teardown } = defineJourney({
  meta,
  setup: prepare,
  request,
  leave(service, run) {
    pendingReceipts.push(...failedReceipts.splice(0));
    // The verification drains whatever remains if one of these fails.
    for (let left = pendingReceipts.length; left > 0; left -= RECEIPTS_MAX)
      settle(service, run, "ack");
  },
  verify,
  cleanUp: (service, run) => service.sendAll([topic(run).delete()]),
});

function prepare(service: Client, run: Run): Observation[] {
  for (const create of [
    topic(run).create({ partitions: PARTITIONS }),
    group(run, "work").create(WORK_GROUP_OPTIONS),
    group(run, "audit").create(
      run.isRemote
        ? { ...AUDIT_GROUP_OPTIONS, visibilityMs: VISIBILITY_MS_MAX }
        : AUDIT_GROUP_OPTIONS,
    ),
  ]) {
    requireStatus(service.sendAll([create])[0], [200, 201], `creating ${create.path}`);
  }
  return [];
}

/** The receipts that this virtual user has yet to acknowledge, and those that it has yet to nack. */
const pendingReceipts: string[] = [];
const failedReceipts: string[] = [];
/** Receipts that are being sent again, and that the first attempt may have used up. */
const retriedReceipts = new Set<string>();
/** The most messages that lost polls may still hold. They are redelivered after the visibility timeout. */
let lostDeliveriesMax = 0;
/** Against a deployment, the latest delivery of each message that this virtual user received. */
const deliveriesById = new Map<string, number>();
/** The last message that this virtual user received from each partition. */
const lastIdByPartition = new Map<number, string>();
const partitionByKey = new Map<string, number>();

function request(service: Client, run: Run, index: number) {
  const { operation: plannedOperation, key } = planRequest(run.seed, index, SHARES);
  if (plannedOperation === PRODUCE)
    return { operation: PRODUCE, ...produce(service, run, index, key) };
  if (plannedOperation === ACK && failedReceipts.length > 0)
    return { operation: NACK, ...settle(service, run, "nack") };
  if (plannedOperation === ACK && pendingReceipts.length > 0)
    return { operation: ACK, ...settle(service, run, "ack") };
  return { operation: POLL, ...poll(service, run) };
}

function produce(service: Client, run: Run, index: number, key: string) {
  const call = topic(run).send({ key, payload: { index, key } });
  const reply = service.send({ ...call, idempotencyKey: `lab-${run.id}-${index}` });
  return checkResponse(reply, [201], ({ partition }) => {
    if (typeof partition !== "number")
      return { violation: "wrong_answer: the partition is missing" };
    const knownPartition = partitionByKey.get(key) ?? partition;
    partitionByKey.set(key, partition);
    if (knownPartition === partition) return { violation: null, event: "produced" };
    return { violation: `wrong_partition: ${key} is on ${knownPartition} and ${partition}` };
  });
}

function poll(service: Client, run: Run) {
  const consumer = `vu-${exec.vu.idInTest}`;
  const reply = service.send(
    group(run, "work").poll({ consumer, max: POLL_BATCH_SIZE, waitMs: 0 }),
  );
  if (service.isUnknown(reply)) lostDeliveriesMax += POLL_BATCH_SIZE;
  return checkResponse(reply, [200], (body) => {
    const messages = parseMessages(body);
    if (messages === null) return { violation: "wrong_answer: the list of messages is missing" };
    for (const { receipt, index, deliveries } of messages) {
      (deliveries === 1 && index % FAILURE_INTERVAL === 0 ? failedReceipts : pendingReceipts).push(
        receipt,
      );
    }
    const hasRedelivery = messages.some(({ deliveries }) => deliveries > 1);
    return { violation: checkPoll(run, messages), event: hasRedelivery ? "redelivery" : undefined };
  });
}

interface DeliveredMessage extends Message {
  readonly deliveries: number;
  readonly receipt: string;
}

function checkPoll(run: Run, messages: readonly DeliveredMessage[]): string | null {
  if (messages.length > POLL_BATCH_SIZE) return `wrong_page: ${messages.length} messages`;
  for (const { id, partition, key, index, deliveries } of messages) {
    const planned = planRequest(run.seed, index, SHARES);
    if (planned.operation !== PRODUCE || planned.key !== key)
      return `wrong_message: ${id} is not one that this load produced`;
    const missedDeliveries = deliveries - 1 - (deliveriesById.get(id) ?? 0);
    if (run.isRemote) deliveriesById.set(id, deliveries);
    if (deliveries === 2 && index % FAILURE_INTERVAL === 0) continue;
    if (missedDeliveries > 0 && missedDeliveries <= lostDeliveriesMax) {
      lostDeliveriesMax -= missedDeliveries;
      continue;
    }
    if (deliveries !== 1) return `handed_out_twice: ${id} was delivered ${deliveries} times`;
    const last = lastIdByPartition.get(partition);
    if (last !== undefined && !isAfter(id, last)) return `wrong_order: ${id} came after ${last}`;
    lastIdByPartition.set(partition, id);
  }
  return null;
}

function settle(service: Client, run: Run, action: "ack" | "nack") {
  const queue = action === "ack" ? pendingReceipts : failedReceipts;
  const receipts = queue.splice(0, RECEIPTS_MAX);
  const { ack, nack } = group(run, "work");
  const reply = service.send(action === "ack" ? ack({ receipts }) : nack({ receipts, delayMs: 0 }));
  if (service.isUnknown(reply)) {
    queue.push(...receipts);
    for (const receipt of receipts) retriedReceipts.add(receipt);
  }
  const isSettled = (status: unknown, at: number) =>
    status === "ok" ||
    ((status === "stale" || status === "gone") && retriedReceipts.has(receipts[at] ?? ""));
  return checkResponse(reply, [200], ({ results }) => {
    const settled = Array.isArray(results) ? results.map((result) => result?.status) : [];
    if (settled.length === receipts.length && settled.every(isSettled)) {
      return { violation: null };
    }
    return { violation: `wrong_answer: ${action} returned ${settled.join(" ")}` };
  });
}

function verify(service: Client, run: FinishedRun) {
  const expected = { ...run, shares: SHARES, produced: PRODUCE };
  const audited = drain(service, run, "audit");
  const consumers = groupStats(service, run).find((stats) => stats["group"] === "work")?.[
    "consumers"
  ];
  if (Array.isArray(consumers)) {
    service.sendAll(consumers.map(({ consumer }) => group(run, "work", consumer).leave()));
  }
  drain(service, run, "work");
  const violations = messageViolations(expected, audited);
  const findings = [
    finding("every message exists once, with its key and in order", audited.length, violations),
    finding(
      "no message is undelivered, unacknowledged or a dead letter",
      2,
      findLeftovers(service, run),
    ),
  ];
  return { findings, final: [] };
}

/** Polls and acknowledges all messages that a group still has. */
function drain(service: Client, run: Run, name: "work" | "audit"): DeliveredMessage[] {
  const consumer = "teardown";
  const { poll, ack, leave } = group(run, name, consumer);
  const drained: DeliveredMessage[] = [];
  for (let emptyPolls = 0; emptyPolls < EMPTY_POLLS_MAX;) {
    const [polled] = service.sendAll([poll({ consumer, max: DRAIN_BATCH_SIZE, waitMs: 0 })]);
    const messages = parseMessages(polled?.json());
    if (messages === null || (messages.length === 0 && !polled?.isRetry)) break;
    emptyPolls = messages.length === 0 ? emptyPolls + 1 : 0;
    drained.push(...messages);
    if (messages.length > 0)
      service.sendAll([ack({ receipts: messages.map(({ receipt }) => receipt) })]);
    // A lost attempt may have claimed messages. Removing the consumer returns them to the group.
    if (polled?.isRetry) service.sendAll([leave()]);
  }
  return drained;
}

const groupStats = (service: Client, run: Run) =>
  readListField(service.sendAll([topic(run).stats()])[0], "groups");

function findLeftovers(service: Client, run: Run): string[] {
  const groups = groupStats(service, run);
  if (groups.length !== 2) return [`there are ${groups.length} groups instead of 2`];
  return groups.flatMap((stats) =>
    ["lag", "pending", "dead"]
      .filter((counter) => stats[counter] !== 0)
      .map((counter) => `group ${stats["group"]} has ${counter} ${stats[counter]}`),
  );
}

function parseMessages(body: unknown): DeliveredMessage[] | null {
  const messages = isObject(body) ? body["messages"] : null;
  if (!Array.isArray(messages)) return null;
  const isValid = messages.every(
    (message) =>
      isObject(message) &&
      typeof message["id"] === "string" &&
      typeof message["receipt"] === "string" &&
      isObject(message["payload"]),
  );
  if (!isValid) return null;
  return messages.map((message) => ({ ...message, index: Number(message.payload.index) }));
}
