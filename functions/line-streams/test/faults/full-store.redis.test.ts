import { beforeEach, describe, inject, it } from "vitest";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import { settle } from "../../acknowledge.ts";
import { discardIds, readLetters, redriveAll } from "../../dead-letters.ts";
import { deleteTopic } from "../../delete.ts";
import { putGroup } from "../../groups.ts";
import { reassign } from "../../reassignments.ts";
import { readStats } from "../../stats.ts";
import { putTopic } from "../../topics.ts";
import {
  ACK,
  type Calls,
  createCalls,
  extend,
  formatDeliveries,
  nack,
  PAST_VISIBILITY_MS,
  payloadsOf,
  VISIBILITY_MS,
} from "../calls.ts";
import { createFixture, type Fixture, virtualTime } from "../fixture.ts";
import { withScripts } from "../injected-bugs.ts";

/** Upper bound on the number of writes per script in these tests. */
const WRITES_MAX = 8;
const PATIENT = { timeoutMs: 10_000 };
const CAPACITY = "ERR DB capacity quota exceeded";
const RECORD = "ERR max single record size exceeded";

let fixture: Fixture;
let calls: Calls;
/** Offset of both the Worker's and the store's clock, so that time can pass without waiting. */
let aheadMs = 0;
const withSameClock = (port: RedisPort) => withStoreClock(port, () => aheadMs);

beforeEach(() => {
  aheadMs = 0;
  fixture = createFixture(inject("redis"), {
    clock: () => Date.now() + aheadMs,
    wrap: withSameClock,
  });
  calls = createCalls(fixture);
});

/**
 * The same deployment, whose store rejects every command that needs space, starting with the nth write of each script.
 * Upstash fails like this in the middle of a script, and keeps the script's earlier writes.
 */
function fullFrom(write: number, message = CAPACITY, isRefused = GROWING): Fixture {
  const front = `
local store, writes = redis, 0
local redis = setmetatable({}, { __index = store })
local function refuses(name, first)
  if not (${isRefused}) then return false end
  writes = writes + 1
  return writes >= ${write}
end
redis.call = function(...) if refuses(...) then error({ err = '${message}' }) end return store.call(...) end
redis.pcall = function(...) if refuses(...) then return { err = '${message}' } end return store.pcall(...) end
`.replaceAll("\n", " ");
  // Attempts must not time out, because they might have been applied.
  const patient: RedisPort = {
    command: (args) => fixture.inspect().command(args, PATIENT),
    script: (script, keys, args) => fixture.inspect().script(script, keys, args, PATIENT),
  };
  const full = withScripts(patient, (source) => source.replace("\n", () => `\n${front}\n`));
  return createFixture(full, { instance: fixture.instance, ...virtualTime(Date.now() + aheadMs) });
}

/** A Lua condition on the command and its first argument. */
const GROWING =
  "string.find(' HINCRBY HSET SADD SET XADD ZADD ', ' ' .. name .. ' ', 1, true) or name == 'XGROUP' and first == 'CREATE'";
const APPENDING = "name == 'XADD'";
const BURYING = "name == 'HSET' and string.find(first, ':letters$')";

/** Null if the store rejected the call. */
async function tried<Reply>(work: Promise<Reply>): Promise<Reply | null> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof UpstreamError) return null;
    throw error;
  }
}

const OF = { group: "group" };

describe("a call that a full store rejects at any point in its script, and that is retried", () => {
  for (let write = 1; write <= WRITES_MAX; write += 1) {
    const from = `from write ${write} on`;

    it(`appends a batch once, ${from}`, async ({ expect }) => {
      const topic = await calls.newTopic({ partitions: 2 });
      await calls.newGroup(topic);
      const sent = ["a", "b", "c", "d"].map((key) => [key, key] as const);
      const full = createCalls(fullFrom(write));
      const first = await tried(full.produce(topic, sent, { key: "k" }));
      const again = await calls.produce(topic, sent, { key: "k" });
      expect(again).toMatchObject({ kind: "appended", isReplay: first !== null });
      expect(payloadsOf(await calls.take(topic)).sort()).toEqual(["a", "b", "c", "d"]);
    });

    it(`receives every message, ${from}`, async ({ expect }) => {
      const topic = await calls.newTopic();
      await calls.newGroup(topic);
      await calls.produce(topic, ["a", "b"]);
      await calls.settle(topic, await calls.take(topic, { max: 1 }), nack());
      const full = createCalls(fullFrom(write));
      const got = [...((await tried(full.take(topic))) ?? [])];
      // Messages touched by a rejected call become due again before the messages that are received from here on.
      aheadMs += VISIBILITY_MS / 2;
      got.push(...(await calls.take(topic)));
      if (got.length < 2) {
        aheadMs += VISIBILITY_MS / 2;
        got.push(...(await calls.take(topic)));
      }
      expect(formatDeliveries(got).sort()).toEqual(["a 2", "b 1"]);
      expect(await calls.settle(topic, got, ACK)).toEqual(["ok", "ok"]);
    });

    it(`receives every message of an ordered group once and in order, ${from}`, async ({
      expect,
    }) => {
      const topic = await calls.newTopic();
      await calls.newGroup(topic, { ordered: true });
      await calls.produce(topic, ["a", "b", "c"]);
      const full = createCalls(fullFrom(write));
      const first = await tried(full.take(topic));
      const got = first ?? (await calls.take(topic));
      expect(formatDeliveries(got)).toEqual(["a 1", "b 1", "c 1"]);
      expect(await calls.settle(topic, got, ACK)).toEqual(["ok", "ok", "ok"]);
      await calls.produce(topic, ["d"]);
      expect(formatDeliveries(await calls.take(topic))).toEqual(["d 1"]);
    });

    it(`uses up no delivery of a message that was never received, ${from}`, async ({ expect }) => {
      const topic = await calls.newTopic({ partitions: 2 });
      await calls.newGroup(topic, { maxDeliveries: 1 });
      const sent = ["a", "b", "c", "d"].map((key) => [key, key] as const);
      await calls.produce(topic, sent);
      const full = createCalls(fullFrom(write));
      const first = await tried(full.take(topic));
      const got = [...(first ?? []), ...(await calls.take(topic))];
      expect(payloadsOf(got).sort()).toEqual(["a", "b", "c", "d"]);
    });

    it(`acknowledges and returns, ${from}`, async ({ expect }) => {
      const topic = await calls.newTopic({ partitions: 2 });
      await calls.newGroup(topic);
      await calls.produce(
        topic,
        ["a", "b", "c", "d"].map((key) => [key, key] as const),
      );
      const held = await calls.take(topic);
      const full = createCalls(fullFrom(write));
      expect(await full.settle(topic, held.slice(0, 1), ACK)).toEqual(["ok"]);
      const rest = held.slice(1);
      const of = { ...OF, topic };
      await tried(settle(fullFrom(write).request(), of, rest, nack()));
      expect(await calls.settle(topic, rest, nack())).toEqual(["ok", "ok", "ok"]);
      aheadMs += PAST_VISIBILITY_MS;
      expect(payloadsOf(await calls.take(topic)).sort()).toEqual(payloadsOf(rest).sort());
    });

    it(`extends the timeout of a message or reports that it did not, ${from}`, async ({
      expect,
    }) => {
      const topic = await calls.newTopic();
      await calls.newGroup(topic);
      await calls.produce(topic, ["a"]);
      const held = await calls.take(topic);
      const of = { ...OF, topic };
      const extended = await tried(settle(fullFrom(write).request(), of, held, extend(60_000)));
      aheadMs += PAST_VISIBILITY_MS;
      const isDue = (await calls.take(topic)).length > 0;
      expect(isDue).toBe(extended === null);
    });

    it(`leaves no group that keeps old messages, ${from}`, async ({ expect }) => {
      const topic = await calls.newTopic({ partitions: 3, maxLength: 1 });
      const group = { from: "earliest", visibilityMs: 1_000, maxDeliveries: 1, ordered: false };
      const made = await tried(putGroup(fullFrom(write).request(), topic, "group", group));
      const produced = [];
      for (const payload of ["a", "b"]) produced.push(await calls.produce(topic, [["k", payload]]));
      const last = made === null ? "appended" : "backlog_full";
      expect(produced).toMatchObject([{ kind: "appended" }, { kind: last }]);
    });

    it(`moves the messages of a consumer, and redrives dead letters once, ${from}`, async ({
      expect,
    }) => {
      const topic = await calls.newTopic();
      const of = { ...OF, topic };
      await calls.newGroup(topic, { maxDeliveries: 1 });
      await calls.produce(topic, ["a", "b"]);
      await calls.take(topic);
      const move = { from: "ann", to: "bob", minIdleMs: 0 };
      const moved = await tried(reassign(fullFrom(write).request(), of, move));
      const rest = await reassign(fixture.request(), of, move);
      const count = (reply: typeof moved) => (reply?.kind === "moved" ? reply.moved : 0);
      expect(count(moved) + count(rest)).toBe(2);
      await tried(createCalls(fullFrom(write)).take(topic));
      aheadMs += PAST_VISIBILITY_MS;
      expect(await calls.take(topic)).toEqual([]);
      await tried(redriveAll(fullFrom(write).request(), of));
      await redriveAll(fixture.request(), of);
      expect(formatDeliveries(await calls.take(topic))).toEqual(["a 1", "b 1"]);
    });

    it(`creates a topic and a group that work, ${from}`, async ({ expect }) => {
      const topic = `topic-${crypto.randomUUID()}`;
      const definition = { partitions: 3, maxLength: 50, retentionMs: null };
      const group = { from: "earliest", visibilityMs: 1_000, maxDeliveries: 1, ordered: false };
      await tried(putTopic(fullFrom(write).request(), topic, definition));
      expect((await putTopic(fixture.request(), topic, definition)).kind).toMatch(
        /created|unchanged/,
      );
      await tried(putGroup(fullFrom(write).request(), topic, "group", group));
      expect((await readStats(fixture.request(), topic))?.length).toBe(0);
      expect((await putGroup(fixture.request(), topic, "group", group)).kind).toMatch(
        /created|unchanged/,
      );
      const sent = Array.from({ length: 20 }, (_, i) => [`k${i}`, `${i}`] as const);
      await calls.produce(topic, sent);
      expect((await calls.take(topic)).length).toBe(20);
      await deleteTopic(fullFrom(1).request(), topic);
      expect(await readStats(fixture.request(), topic)).toBe(null);
    });
  }
});

describe("a record that is full", () => {
  it("rejects messages for its partition as full, and nothing of the batch is appended", async ({
    expect,
  }) => {
    const topic = await calls.newTopic({ partitions: 2 });
    const full = createCalls(fullFrom(2, RECORD, APPENDING));
    const sent = ["a", "b", "c"].map((key) => [key, key] as const);
    expect(await full.produce(topic, sent, { key: "k" })).toEqual({ kind: "partition_full" });
    expect((await readStats(fixture.request(), topic))?.length).toBe(0);
    expect(await calls.produce(topic, sent, { key: "k" })).toMatchObject({ isReplay: false });
  });

  it("leaves dead letters where they are when they are redriven", async ({ expect }) => {
    const topic = await calls.newTopic();
    const of = { ...OF, topic };
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await calls.produce(topic, ["a", "b", "c"]);
    await calls.take(topic);
    aheadMs += PAST_VISIBILITY_MS;
    await calls.take(topic);
    const redrive = (write: number) => redriveAll(fullFrom(write, RECORD, APPENDING).request(), of);
    expect(await redrive(1)).toEqual({ kind: "partition_full" });
    expect(await redrive(2)).toEqual({ kind: "redriven", redriven: 1 });
    expect(formatDeliveries(await calls.take(topic))).toEqual(["a 1"]);
  });

  it("makes room when dead letters are discarded", async ({ expect }) => {
    const topic = await calls.newTopic();
    const of = { ...OF, topic };
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await calls.produce(topic, ["a"]);
    await calls.take(topic);
    aheadMs += PAST_VISIBILITY_MS;
    await calls.take(topic);
    const page = await readLetters(fixture.request(), of, { limit: 1, after: null });
    const ids = page.kind === "letters" ? page.letters.map(({ id }) => id) : [];
    expect(await discardIds(fullFrom(1).request(), of, ids)).toMatchObject({ discarded: 1 });
  });

  it("keeps a message pending that could not become a dead letter", async ({ expect }) => {
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { maxDeliveries: 1 });
    await calls.produce(topic, ["a"]);
    await calls.take(topic);
    aheadMs += PAST_VISIBILITY_MS;
    const full = createCalls(fullFrom(1, RECORD, BURYING));
    expect(await full.take(topic)).toEqual([]);
    const statsOf = async () => (await readStats(fixture.request(), topic))?.groups[0];
    expect(await statsOf()).toMatchObject({ pending: 1, dead: 0 });
    aheadMs += PAST_VISIBILITY_MS;
    expect(await calls.take(topic)).toEqual([]);
    expect(await statsOf()).toMatchObject({ pending: 0, dead: 1 });
  });
});
