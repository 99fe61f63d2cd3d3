/** @module The smoke checks for line-streams. */
import { asRecord } from "../../../../shared/kernel/as-record.ts";
import { type Check, expectEqual, type Fixture, TRICKY_JSON, unwrap } from "./check.ts";

const TOPIC = "/line-streams/topics/{topic}";
const GROUP = `${TOPIC}/groups/{group}`;

/** After waiting this long without a message, a consumer polls with a cheaper script. */
const IDLE_MS = 5_000;
/** How long to wait for a message that is expected to arrive. */
const RECEIVE_TIMEOUT_MS = 5_000;
/** The most polls to spend on draining messages left by a killed run. */
const LEFTOVER_POLLS_MAX = 3;

export const STREAM_CHECKS: readonly Check[] = [
  { name: "redelivery and dead letters", run: deadLetters },
  { name: "delayed messages", run: delayedMessages },
  { name: "skipped delay and backoff", run: skipWaits },
  { name: "paused group", run: pausedGroup },
  { name: "handover between consumers", run: handover },
  { name: "idle consumer", run: idleConsumer },
  { name: "trimming", run: trimming },
  // This check runs last, because the service may be slow to notice that the subscriber has left, and would send it
  // another check's message.
  { name: "resumed subscription", run: subscription },
];

async function deadLetters(fixture: Fixture): Promise<void> {
  const { request } = fixture.kv;
  const { path, topic, group, tagged, receive } = await setUpQueue(fixture, "dead");
  const exhaustDeliveries = async () => {
    for (const deliveries of [1, 2]) {
      const receipts = await receive({ deliveries });
      await unwrap(request(`POST ${GROUP}/nack`, { path, body: { receipts, delayMs: 0 } }));
    }
    // The next poll moves the message to the dead letters.
    await receive({ count: 0, waitMs: 0 });
    const { deadLetters } = await group.deadLetters({ limit: 100 });
    const ownMessages = deadLetters.filter(
      ({ payload }) => asRecord(payload)["tag"] === tagged.tag,
    );
    const payloads = ownMessages.map(({ payload }) => payload);
    expectEqual("dead letters", payloads, [tagged]);
    return { ids: ownMessages.map(({ id }) => id) };
  };
  await topic.send(tagged);
  expectEqual("result of a redrive", await group.redrive(await exhaustDeliveries()), {
    redriven: 1,
  });
  const discard = request(`POST ${GROUP}/dead-letters/discard`, {
    path,
    body: await exhaustDeliveries(),
  });
  expectEqual("result of a discard", await unwrap(discard), { discarded: 1 });
}

async function delayedMessages(fixture: Fixture): Promise<void> {
  const { path, topic, tagged, receive, ack } = await setUpQueue(fixture, "delayed");
  const idempotencyKey = tagged.tag;
  const later = { ...tagged, tag: `${tagged.tag}-cancelled` };
  await topic.send(later, { delayMs: 60_000, idempotencyKey });
  const delayed = await unwrap(fixture.kv.request(`GET ${TOPIC}/delayed`, { path }));
  expectListed("delayed messages", delayed, later);
  const cancelled = await topic.cancel(idempotencyKey);
  expectEqual("result of a cancellation", cancelled, { cancelled: 1, tooLate: 0 });
  await topic.send(tagged, { delayMs: 300 });
  await ack(await receive());
}

/** Uses its own topic, so that a run that is killed during the pause cannot block the other checks. */
async function pausedGroup(fixture: Fixture): Promise<void> {
  const name = `${fixture.name}-paused`;
  // A key without `admin` can neither pause a group nor delete its topic, so find that out before creating one.
  const probe = { path: { topic: name, group: "smoke" }, body: { paused: false } };
  if ((await fixture.kv.request(`PUT ${GROUP}/paused`, probe)).error?.code === "missing_scope")
    return;
  const { topic, group, tagged, receive, ack } = await setUpQueue({ ...fixture, name }, "paused");
  await group.pause();
  await topic.send(tagged);
  await receive({ count: 0, waitMs: 0 });
  await group.resume();
  await ack(await receive());
}

async function skipWaits(fixture: Fixture): Promise<void> {
  const { path, topic, group, tagged, receive, ack } = await setUpQueue(fixture, "skipped");
  const [key, delayMs] = [tagged.tag, 60_000];
  const delivered = await topic.deliverNow(await topic.send(tagged, { key, delayMs }));
  expectEqual("result of delivering now", delivered, { applied: true });
  const body = { receipts: await receive(), delayMs };
  await unwrap(fixture.kv.request(`POST ${GROUP}/nack`, { path, body }));
  for await (const message of group.inFlight({ key })) await group.retryNow(message);
  await ack(await receive({ deliveries: 2 }));
}

async function handover(fixture: Fixture): Promise<void> {
  const { request } = fixture.kv;
  const { path, topic, tagged, receive, ack } = await setUpQueue(fixture, "handover");
  const [from, to] = [`${fixture.key}-from`, `${fixture.key}-to`];
  for (const consumer of [from, to]) {
    const input = { path: { ...path, consumer } };
    fixture.defer(() => unwrap(request(`DELETE ${GROUP}/consumers/{consumer}`, input)));
  }
  await topic.send(tagged);
  expectListed("waiting messages", await unwrap(request(`GET ${GROUP}/waiting`, { path })), tagged);
  const body = { receipts: await receive({ consumer: from }), visibilityMs: 60_000 };
  const extended = await unwrap(request(`POST ${GROUP}/extend`, { path, body }));
  expectEqual("result of an extension", listStatuses(extended), ["ok"]);
  const inFlight = await unwrap(request(`GET ${GROUP}/in-flight`, { path }));
  expectListed("running messages", inFlight, tagged);
  const { groups } = await topic.stats();
  const holder = groups.flatMap(({ consumers }) => consumers).find((one) => one.consumer === from);
  expectEqual("number of pending messages in the stats", holder?.pending, 1);
  const moved = await unwrap(request(`POST ${GROUP}/reassign`, { path, body: { from, to } }));
  expectEqual("result of a reassignment", moved, { moved: 1 });
  const { pending } = await unwrap(
    request(`GET ${GROUP}/pending`, { path, query: { consumer: to } }),
  );
  expectEqual("number of pending messages", pending.length, 1);
  await ack(await receive({ consumer: to, deliveries: 2 }));
}

async function idleConsumer(fixture: Fixture): Promise<void> {
  const { topic, tagged, receive, ack } = await setUpQueue(fixture, "idle");
  await receive({ count: 0, waitMs: IDLE_MS });
  await receive({ count: 0, waitMs: 100 });
  await topic.send(tagged);
  await ack(await receive());
}

/** Uses a topic without groups, so that no leftover message can block trimming. */
async function trimming({ kv, name, defer }: Fixture): Promise<void> {
  const path = { topic: `${name}-trimmed` };
  defer(() => unwrap(kv.request(`DELETE ${TOPIC}`, { path })));
  await unwrap(kv.request(`PUT ${TOPIC}`, { path, body: { partitions: 1, maxLength: 2 } }));
  const topic = kv.topic(path.topic);
  for (const payload of [1, 2, 3]) await topic.send(payload);
  expectEqual("length of a trimmed topic", (await topic.stats()).length, 2);
  const query = { prefix: path.topic, limit: 1 };
  const { topics } = await unwrap(kv.request("GET /line-streams/topics", { query }));
  expectEqual("list of topics", topics, [path]);
}

async function subscription(fixture: Fixture): Promise<void> {
  const { request } = fixture.kv;
  const { path, topic, tagged, ack } = await setUpQueue(fixture, "subscribed");
  const query = { consumer: "subscriber" };
  const subscribe = async (count: number, headers = {}) => {
    const signal = AbortSignal.timeout(RECEIVE_TIMEOUT_MS);
    const response = await unwrap(
      request(`GET ${GROUP}/subscribe`, { path, query, headers, signal }),
    );
    return await readEvents(response, tagged.tag, count);
  };
  await topic.sendAll([{ payload: tagged }, { payload: tagged }]);
  const [seen, missed] = await subscribe(2);
  const [resent] = await subscribe(1, { "Last-Event-ID": seen?.eventId });
  expectEqual("message after resuming", resent?.id, missed?.id);
  await ack([seen, resent].flatMap((event) => event?.receipt ?? []));
}

/** Reads server-sent events until `count` messages with this tag have arrived, and closes the stream. */
async function readEvents(response: Response, tag: string, count: number) {
  let text = "";
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    const events = [...text.matchAll(/^id: (.+)\nevent: message\ndata: (.+)\n/gm)]
      .map(([, eventId, data = ""]) => ({ eventId, message: asRecord(JSON.parse(data)) }))
      .filter(({ message }) => asRecord(message["payload"])["tag"] === tag)
      .map(({ eventId, message }) => ({
        eventId,
        id: `${message["id"]}`,
        receipt: `${message["receipt"]}`,
      }));
    if (events.length >= count) return events;
  }
  throw new Error("The subscription ended before its messages arrived.");
}

function expectListed(
  what: string,
  { messages }: { readonly messages: readonly { readonly payload: unknown }[] },
  sent: { readonly tag: string },
): void {
  const ownPayloads = messages
    .map(({ payload }) => payload)
    .filter((payload) => asRecord(payload)["tag"] === sent.tag);
  expectEqual(what, ownPayloads, [sent]);
}

const listStatuses = ({ results }: { results: readonly { status: string }[] }) =>
  results.map(({ status }) => status);

/** Sets up the topic and group that all checks share. Each check recognises its own messages by their tag. */
async function setUpQueue({ kv, name, key, defer }: Fixture, check: string) {
  const path = { topic: `${name}-checks`, group: "smoke" };
  const tagged = { tag: `${key}-${check}`, ...TRICKY_JSON };
  defer(() => unwrap(kv.request(`DELETE ${TOPIC}`, { path })));
  await unwrap(kv.request(`PUT ${TOPIC}`, { path, body: { partitions: 1 } }));
  const body = { from: "earliest", visibilityMs: 30_000, maxDeliveries: 2 };
  await unwrap(kv.request(`PUT ${GROUP}`, { path, body }));

  const settle = (receipts: readonly string[]) =>
    unwrap(kv.request(`POST ${GROUP}/ack`, { path, body: { receipts } }));
  const ack = async (receipts: readonly string[]) => {
    const expected = receipts.map(() => "ok");
    expectEqual("result of an acknowledgement", listStatuses(await settle(receipts)), expected);
  };
  /** Expects `count` messages of this check, and returns their receipts. Acknowledges all others. */
  const receive = async ({
    consumer = "smoke",
    count = 1,
    deliveries = 1,
    waitMs = RECEIVE_TIMEOUT_MS,
  } = {}) => {
    for (let polls = 1; ; polls += 1) {
      const body = { consumer, max: 100, waitMs };
      const { messages } = await unwrap(kv.request(`POST ${GROUP}/poll`, { path, body }));
      const ownMessages = messages.filter(({ payload }) => asRecord(payload)["tag"] === tagged.tag);
      const leftoverMessages = messages.filter((message) => !ownMessages.includes(message));
      if (leftoverMessages.length > 0) await settle(leftoverMessages.map(({ receipt }) => receipt));
      if (ownMessages.length === 0 && leftoverMessages.length > 0 && polls < LEFTOVER_POLLS_MAX)
        continue;
      expectEqual(
        "messages",
        ownMessages.map(({ payload, deliveries }) => ({ payload, deliveries })),
        Array.from({ length: count }, () => ({ payload: tagged, deliveries })),
      );
      return ownMessages.map(({ receipt }) => receipt);
    }
  };
  const topic = kv.topic(path.topic);
  return { path, topic, group: topic.group(path.group), tagged, receive, ack };
}
