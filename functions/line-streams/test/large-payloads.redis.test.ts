/** Redis serves nobody else while a script runs, so these tests limit what one script may load and free. */

import { afterEach, beforeEach, describe, it } from "vitest";
import { maintainTopic } from "../../../durable-objects/line-streams/topic-maintenance.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { SUBREQUEST_LIMIT_CODE, UpstreamError } from "../../../shared/kernel/errors.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { settle } from "../acknowledge.ts";
import { readLetters, redriveAll } from "../dead-letters.ts";
import { decodeCursor } from "../identifiers/cursor.ts";
import { listDelayed, listInFlight, listWaiting } from "../listings.ts";
import { produce } from "../produce.ts";
import { readStats } from "../stats.ts";
import {
  type Calls,
  createCalls,
  GROUP,
  PAST_VISIBILITY_MS,
  payloadsOf,
  readPages,
} from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";
import { withRejectedCommands, withScripts } from "./injected-bugs.ts";

const stores = useTestStores("redis");
const LARGE_BYTES = 60_000;
/** Fails a script that loads more than 4 MB, trims more than 500 messages, or converts more than `jsonMax` bytes. */
const meter = () =>
  `local store, json, loaded, freed, converted = redis, cjson, 0, 0, 0
  local redis, cjson = setmetatable({}, { __index = store }), {}
  local function add(reply)
    if type(reply) == 'string' then loaded = loaded + #reply end
    for _, part in ipairs(type(reply) == 'table' and reply or {}) do add(part) end
  end
  local function check(reply)
    if loaded > 4000000 or freed > 500 or converted > ${jsonMax} then error('blocks Redis') end
    return reply
  end
  for _, kind in ipairs({ 'call', 'pcall' }) do
    redis[kind] = function(name, ...)
      local reply = store[kind](name, ...) add(reply)
      if name == 'XTRIM' then freed = freed + reply end
      return check(reply)
    end
  end
  cjson.encode = function(value) local text = json.encode(value) converted = converted + #text return check(text) end
  cjson.decode = function(text) converted = converted + #text return check(json.decode(text)) end`.replaceAll(
    "\n",
    " ",
  );

let failedScripts: number;
let jsonMax: number;
let aheadMs: number;
let fixture: Fixture;
let calls: Calls;

function createMetered(wrap = (port: RedisPort) => port, instance?: string) {
  const addMeter = (source: string) => source.replace("\n", () => `\n${meter()}\n`);
  // The retry of a failed script would find part of its work done, and succeed.
  const noteFailures = (port: RedisPort): RedisPort => ({
    command: port.command,
    script: (...given) =>
      port.script(...given).catch((error) => {
        if (error.fault === "refused") failedScripts += 1;
        throw error;
      }),
  });
  return createFixture(stores.redis, {
    ...(instance && { instance }),
    wrap: (port) => wrap(withStoreClock(withScripts(noteFailures(port), addMeter), () => aheadMs)),
    clock: () => Date.now() + aheadMs,
  });
}

beforeEach(() => {
  spyOnLog("warn");
  [failedScripts, jsonMax, aheadMs] = [0, 900_000, 0];
  fixture = createMetered();
  calls = createCalls(fixture);
});

afterEach(({ expect }) => expect(failedScripts).toBe(0));

const request = () => fixture.request({ deadlineMs: 30_000 });
const lengthOf = async (topic: string) => (await readStats(request(), topic))?.length;
const round = (topic: string) => maintainTopic(request(), { ...fixture.space, topic });
const FIRST_MS = 1_500_000_000_000;

/** Appends old messages, one per second from `FIRST_MS` on. */
async function fill(topic: string, { count = 0, bytes = LARGE_BYTES, partition = 0 }) {
  const add = `local payload = string.rep('1', ${bytes}) for i = 0, ${count - 1} do
    redis.call('XADD', KEYS[1], string.format('%.0f-0', ${FIRST_MS} + 1000 * i), 'p', payload, 'k', '') end`;
  await fixture.inspect().command(["EVAL", add, 1, fixture.keys(topic).stream(partition)]);
}

describe("large messages are trimmed in several scripts", () => {
  it("by maintenance, up to the first that a group needs", async ({ expect }) => {
    const topic = await calls.newTopic({ retentionMs: 3_600_000 });
    await fill(topic, { count: 600 });
    await calls.newGroup(topic, { from: String(FIRST_MS + 597_000) });
    await round(topic);
    expect(await lengthOf(topic)).toBe(3);
  });

  it("by sends, which do not pause while more are overdue", async ({ expect }) => {
    const topic = await calls.newTopic({ retentionMs: 3_600_000 });
    await fill(topic, { count: 600 });
    for (const text of ["a", "b"]) await calls.produce(topic, [text]);
    expect(await lengthOf(topic)).toBe(2);
  });

  it("after maxLength was lowered, without rejecting a send", async ({ expect }) => {
    const topic = await calls.newTopic({ maxLength: 5 });
    await fill(topic, { count: 100 });
    expect((await calls.produce(topic, ["a"])).kind).toBe("appended");
    await round(topic);
    expect(await lengthOf(topic)).toBe(5);
  });
});

describe("a listing of large messages ends its page early", () => {
  it.for([
    ["delayed", 3_600_000],
    ["waiting", 0],
    ["inFlight", 0],
  ] as const)("%s", async ([list, delayMs], { expect }) => {
    jsonMax = 7_000_000; // for the delayed send
    const name = { topic: await calls.newTopic({ partitions: 2 }), group: GROUP };
    await calls.newGroup(name.topic);
    // The small messages at the start must not make the script expect more of them.
    const messages = Array.from({ length: 100 }, (_, n) => ({
      key: `${n}`,
      payload: "1".repeat(n < 20 ? 1 : LARGE_BYTES),
      delayMs,
    }));
    await produce(request(), name.topic, messages, null);
    for (let polls = 0; list === "inFlight" && polls < 10; polls += 1)
      await calls.take(name.topic, { max: 10 });
    const pages = await readPages<{ key: string | null }>((after) => {
      const query = { limit: 100, after };
      if (list === "delayed") return listDelayed(request(), name.topic, query);
      return (list === "waiting" ? listWaiting : listInFlight)(request(), name, query);
    });
    expect(pages).toHaveLength(2);
    expect(
      pages
        .flat()
        .map(({ key }) => key)
        .sort(),
    ).toEqual(messages.map(({ key }) => key).sort());
  });
});

describe("a lag that has to be counted", () => {
  async function lagsOf(messages: { count: number; bytes: number }) {
    const topic = await calls.newTopic({ partitions: 2 });
    for (const partition of [0, 1]) await fill(topic, { ...messages, partition });
    for (const name of ["a", "b"])
      await calls.newGroup(topic, { name, from: String(FIRST_MS + 1_001) });
    return (await readStats(request(), topic))?.groups.map(({ lag, lagIsExact }) => [
      lag,
      lagIsExact,
    ]);
  }

  it("is exact within the budget", async ({ expect }) => {
    expect(await lagsOf({ count: 502, bytes: 1_000 })).toEqual(Array(2).fill([1_000, true]));
  });

  it("is a lower bound for large ones, but never 0", async ({ expect }) => {
    expect(await lagsOf({ count: 60, bytes: LARGE_BYTES })).toEqual([
      [50, false],
      [1, false],
    ]);
  });

  it("is a lower bound for many small ones too", async ({ expect }) => {
    expect(await lagsOf({ count: 902, bytes: 2_000 })).toEqual([
      [900, false],
      [350, false],
    ]);
  });
});

it("large dead letters are listed and redriven in several scripts", async ({ expect }) => {
  const topic = await calls.newTopic();
  const of = { topic, group: GROUP };
  await calls.newGroup(topic);
  await fill(topic, { count: 50 });
  const failure = { error: "no", permanent: true };
  for (const max of [25, 25])
    await calls.settle(topic, await calls.take(topic, { max }), {
      kind: "nack",
      delayMs: 0,
      failure,
    });
  const first = await readLetters(request(), of, { limit: 100, after: null });
  if (first.kind !== "letters") throw new Error(first.kind);
  const second = await readLetters(request(), of, {
    limit: 100,
    after: decodeCursor(first.cursor ?? ""),
  });
  expect(second).toMatchObject({ letters: { length: 50 - first.letters.length }, cursor: null });
  jsonMax = 2_300_000;
  expect(await redriveAll(request(), of)).toEqual({ kind: "redriven", redriven: 50 });
  expect((await readStats(request(), topic))?.groups).toMatchObject([{ lag: 50, dead: 0 }]);
});

const groupStats = async (topic: string) => (await readStats(request(), topic))?.groups[0];
const PERMANENT = { kind: "nack", delayMs: 0, failure: { error: "no", permanent: true } } as const;

/** A topic whose group holds large messages on their last delivery. */
async function holding({ count = 30, partitions = 2, ordered = false } = {}) {
  const topic = await calls.newTopic({ partitions });
  await calls.newGroup(topic, { maxDeliveries: ordered ? 2 : 1, ordered });
  for (let partition = 0; partition < partitions; partition += 1)
    await fill(topic, { count, partition });
  const held = [];
  while (held.length < count * partitions) held.push(...(await calls.take(topic, { max: 40 })));
  return { topic, held };
}

describe("a poll that makes large dead letters", () => {
  it("continues in further scripts, which share a budget between partitions", async ({
    expect,
  }) => {
    const { topic } = await holding();
    aheadMs = PAST_VISIBILITY_MS;
    expect(await calls.take(topic)).toEqual([]);
    expect(await groupStats(topic)).toMatchObject({ dead: 60, pending: 0 });
  });

  it("delivers a new message without waiting for the rest, and reports more", async ({
    expect,
  }) => {
    const { topic } = await holding();
    await calls.produce(topic, ["new"]);
    aheadMs = PAST_VISIBILITY_MS;
    expect(await calls.poll(topic)).toMatchObject({
      messages: [{ payload: '"new"' }],
      hasMore: true,
    });
    expect(await groupStats(topic)).toMatchObject({ dead: 13 });
  });

  it.for(["subrequests", "time"])(
    "ends empty, not with an error, when its %s run out",
    async (what, { expect }) => {
      const { topic } = await holding();
      aheadMs = PAST_VISIBILITY_MS;
      let scripts = 0;
      const limit = {
        dependency: "redis",
        fault: "refused",
        outcome: "not_applied",
        storeCode: SUBREQUEST_LIMIT_CODE,
      } as const;
      const limited = createMetered(
        (port) => ({
          command: port.command,
          async script(...given) {
            scripts += 1;
            if (what === "subrequests" && scripts > 2) throw new UpstreamError(limit);
            const reply = await port.script(...given);
            if (what === "time") aheadMs += 10_000;
            return reply;
          },
        }),
        fixture.instance,
      );
      const polled = await createCalls(limited).poll(topic, { deadlineMs: 35_000 });
      expect(polled).toMatchObject({ messages: [], hasMore: true });
      expect(await groupStats(topic)).toMatchObject({ dead: 26 });
    },
  );
});

describe("a nack that makes large dead letters", () => {
  it("reports them all, and the same statuses to a retry", async ({ expect }) => {
    const { topic, held } = await holding();
    const nack = () => settle(request(), { topic, group: GROUP }, held, PERMANENT);
    const statuses = Array(60).fill("ok");
    expect(await nack()).toMatchObject({ statuses, deadLetters: { length: 60 } });
    expect(await nack()).toMatchObject({ statuses, deadLetters: [] });
    expect(await groupStats(topic)).toMatchObject({ dead: 60, pending: 0 });
  });

  it("returns the messages behind them in an ordered group", async ({ expect }) => {
    const { topic, held } = await holding({ partitions: 1, ordered: true });
    await calls.settle(topic, held.slice(0, 28), PERMANENT);
    expect(await groupStats(topic)).toMatchObject({ dead: 28, pending: 2 });
    expect(await calls.take(topic)).toMatchObject([
      { streamId: held[28]?.streamId, deliveries: 1 },
      { streamId: held[29]?.streamId, deliveries: 1 },
    ]);
  });

  it("ends if the dead letters have no room", async ({ expect }) => {
    const { topic, held } = await holding();
    const isRefused = `name == 'HSET' and key == '${fixture.keys(topic).group(GROUP).letters}'`;
    const full = createMetered((port) => withRejectedCommands(port, isRefused), fixture.instance);
    await createCalls(full).settle(topic, held, PERMANENT);
    expect(await groupStats(topic)).toMatchObject({ dead: 0, pending: 60 });
  });
});

it("a poll skips another group's large redriven messages, and finds its own", async ({
  expect,
}) => {
  const { topic, held } = await holding({ count: 100, partitions: 1 });
  await calls.settle(topic, held, PERMANENT);
  await calls.newGroup(topic, { name: "other", from: "latest" });
  jsonMax = 2_300_000;
  await redriveAll(request(), { topic, group: GROUP });
  await calls.produce(topic, ["own"]);
  expect(payloadsOf(await calls.take(topic, { group: "other", max: 10 }))).toEqual(["own"]);
});

describe("large delayed messages that are due", () => {
  const NUMBERS = Array.from({ length: 80 }, (_, n) => n);

  async function withDue() {
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    const payloadOf = (n: number) => JSON.stringify(`${n} `.padEnd(LARGE_BYTES, "x"));
    const messages = NUMBERS.map((n) => ({ key: null, payload: payloadOf(n), delayMs: 20_000 }));
    await produce(
      createFixture(stores.redis, { instance: fixture.instance }).request({ deadlineMs: 30_000 }),
      topic,
      messages,
      null,
    );
    aheadMs = 60_000;
    return topic;
  }

  async function takeAll(topic: string) {
    const numbers: number[] = [];
    for (let taken = await calls.take(topic); taken.length > 0; taken = await calls.take(topic))
      numbers.push(...payloadsOf(taken).map((text) => Number.parseInt(text, 10)));
    return numbers;
  }

  it("arrive in order, and no poll is empty before the last", async ({ expect }) => {
    expect(await takeAll(await withDue())).toEqual(NUMBERS);
  });

  it("keep their order after their partition was full", async ({ expect }) => {
    const topic = await withDue();
    const full = createMetered(
      (port) => withRejectedCommands(port, "name == 'XADD'"),
      fixture.instance,
    );
    expect(await createCalls(full).take(topic)).toEqual([]);
    aheadMs += 10_000;
    expect(await takeAll(topic)).toEqual(NUMBERS);
  });

  it("are appended in parts by a send too", async ({ expect }) => {
    const topic = await withDue();
    await produce(request(), topic, [{ key: null, payload: "1", delayMs: 20_000 }], null);
    expect(await lengthOf(topic)).toBe(13);
  });

  it("all precede a new group that starts from `latest`", async ({ expect }) => {
    const topic = await withDue();
    await calls.newGroup(topic, { name: "new", from: "latest" });
    expect([await lengthOf(topic), await calls.take(topic, { group: "new" })]).toEqual([80, []]);
  });
});
