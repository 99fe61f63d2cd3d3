import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, it } from "vitest";
import { FaultyLink } from "../../../local/testing/faults/faulty-link.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { createCalls } from "./calls.ts";
import { createFixture } from "./fixture.ts";
import { type HistoryEvent, violations } from "./history.ts";
import { type PlantedBug, withBug } from "./injected-bugs.ts";
import { runWorkload, toSeenMessage, type WorkloadOptions } from "./workload.ts";

const redis = useDirectRedis();

function workload(options: Partial<WorkloadOptions> = {}): WorkloadOptions {
  return {
    messages: 300,
    consumers: 6,
    keys: 8,
    isOrdered: false,
    maxDeliveries: 4,
    random: seededRandom(1),
    dies: 0.1,
    putsBack: 0.1,
    ...options,
  };
}

/** So that some messages use up their deliveries. */
const HARD = { maxDeliveries: 3, putsBack: 0.3 };

/** The same store, which applies every write but loses some of the responses. */
function losingAnswers(probability: number): RedisPort {
  const random = seededRandom(7);
  return {
    command: redis.command,
    async script(script, keys, args) {
      const isLost = !script.isReadOnly && random() < probability;
      const reply = await redis.script(script, keys, args);
      if (!isLost) return reply;
      throw new UpstreamError({ dependency: "redis", fault: "unreachable", outcome: "unknown" });
    },
  };
}

describe.concurrent("what producers and consumers see", () => {
  for (const isOrdered of [false, true]) {
    const group = isOrdered ? "an ordered group" : "a group";
    it(`is correct for ${group} when consumers die and responses are lost`, async ({ expect }) => {
      const history = await runWorkload(
        createFixture(losingAnswers(0.1)),
        workload({ isOrdered, ...HARD, dies: isOrdered ? 0.12 : 0.3, messages: 150 }),
      );
      expect(violations(history)).toEqual([]);
      expect(history.isQuiet).toBe(true);
      const duplicates = history.events.flatMap((event) =>
        event.kind === "delivered" ? event.messages.filter(({ deliveries }) => deliveries > 1) : [],
      );
      expect(duplicates.length).toBeGreaterThan(10);
      expect(history.letters.length).toBeGreaterThan(0);
    });
  }

  it("is correct when the topic holds only a few messages", async ({ expect }) => {
    const history = await runWorkload(
      createFixture(redis),
      workload({ maxLength: 30, dies: 0.03 }),
    );
    expect(violations(history)).toEqual([]);
    expect(history.isQuiet).toBe(true);
  });

  it("is correct when consumers wait", async ({ expect }) => {
    const options = workload({ waitMs: 2_000, dies: 0, putsBack: 0, messages: 100 });
    const history = await runWorkload(createFixture(redis), options);
    expect(violations(history)).toEqual([]);
  });
});

interface Planted extends Omit<PlantedBug, "source"> {
  readonly script: string;
  readonly options?: Partial<WorkloadOptions>;
  readonly losesAnswers?: boolean;
  readonly caught: RegExp;
}

const PLANTED: Readonly<Record<string, Planted>> = {
  "accepts the old receipt after a nack": {
    script: "acknowledge.lua",
    right: "delivery.nonce ~= receipt.nonce and 's' or 'o'",
    wrong: "'o'",
    caught: /ack was accepted after a nack with the same receipt/,
  },
  "trims past a pending message": {
    script: "produce-trim.lua",
    right: "floor, groups = find_trim_floor(stream, is_retired)",
    wrong: "floor, groups = nil, {}",
    options: { maxLength: 20 },
    caught: /was never delivered|no dead letter/,
  },
  "appends again when a response was lost": {
    script: "produce.lua",
    right: "local recorded = redis.call('GET', operation_key)",
    wrong: "local recorded = false",
    losesAnswers: true,
    caught: /was appended \d times/,
  },
  "delivers a message behind an unacknowledged one of an ordered group": {
    script: "poll/poll-redeliver.lua",
    right: "poll.is_ordered and redis.call('ZCARD', partition.due_key) > 0",
    wrong: "false",
    options: { isOrdered: true },
    caught: /overtook/,
  },
  "does not count deliveries": {
    script: "poll/poll-batch.lua",
    right: "NO_NONCE, message.deliveries, poll.consumer)",
    wrong: "NO_NONCE, 1, poll.consumer)",
    // The bug appears on the third delivery of a message.
    options: { putsBack: 0.4 },
    caught: /delivered twice as delivery/,
  },
  "refunds a delivery more than once": {
    script: "acknowledge.lua",
    right: "delivery.count - refund",
    wrong: "delivery.count - 2 * refund",
    options: { isOrdered: true, putsBack: 0.4 },
    caught: /delivered twice as delivery/,
  },
  "loses dead letters": {
    script: "dead-letters/add.lua",
    right: "type(redis.pcall('HSET', call.letters_key, name, cjson.encode(letter))) ~= 'number'",
    wrong: "false",
    options: { dies: 0.5 },
    caught: /is no dead letter/,
  },
};

describe.concurrent("the checker", () => {
  for (const [name, planted] of Object.entries(PLANTED)) {
    it(`detects a service that ${name}`, async ({ expect }) => {
      const source = await readFile(join(import.meta.dirname, "../redis", planted.script), "utf8");
      const wrap = (port: RedisPort) => withBug(port, { ...planted, source });
      const fixture = createFixture(planted.losesAnswers ? losingAnswers(0.4) : redis, { wrap });
      const history = await runWorkload(fixture, workload({ messages: 150, ...planted.options }));
      expect(violations(history).join("\n")).toMatch(planted.caught);
    });
  }

  for (const registersLate of [false, true]) {
    const what = registersLate ? "finds a wake-up that is lost" : "accepts a wake-up";
    it(`${what} between a fetch and the wait`, async ({ expect }) => {
      const history = await producedBetween({ registersLate });
      const found = registersLate ? ["m1: woke no waiting poll"] : [];
      expect(violations(history)).toEqual(found);
    });
  }
});

/** A poll whose fetch finds nothing, and a message that is appended before the poll starts waiting. */
async function producedBetween({ registersLate }: { readonly registersLate: boolean }) {
  let produceNow: (() => Promise<unknown>) | null = null;
  const wrap = (port: RedisPort): RedisPort => ({
    command: (args, options) => port.command(args, options),
    async script(script, keys, args, options) {
      const reply = await port.script(script, keys, args, options);
      const [kind, , , messages] = reply as readonly unknown[];
      const produce = kind === "messages" && String(messages) === "" ? produceNow : null;
      if (produce !== null) produceNow = null;
      await produce?.();
      return reply;
    },
  });
  const link = new FaultyLink();
  const { clock, after } = link;
  const calls = createCalls(
    createFixture(link.redis(redis), { clock, after, wrap, registersLate }),
  );
  const topic = await calls.newTopic();
  await calls.newGroup(topic);
  const events: HistoryEvent[] = [];
  produceNow = async () => {
    const startMs = clock();
    await calls.produce(topic, ["m1"]);
    const span = { startMs, endMs: clock() };
    events.push({ kind: "produced", key: null, payload: "m1", isAnswered: true, ...span });
  };
  await link.run(async () => {
    const startMs = clock();
    const messages = await calls.take(topic, { waitMs: 3_000 });
    const span = { startMs, endMs: clock() };
    const seen = messages.map(toSeenMessage);
    events.push({ kind: "delivered", consumer: "ann", hasWaited: true, messages: seen, ...span });
  });
  const end = { stored: ["m1"], letters: [], isQuiet: false };
  return { events, isOrdered: false, maxDeliveries: 3, ...end };
}
