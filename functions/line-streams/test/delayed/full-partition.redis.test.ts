import { beforeEach, describe, inject, it } from "vitest";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import { partitionOfKey } from "../../../../shared/protocols/line-streams/topic-config.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import { produce } from "../../produce.ts";
import { readStats } from "../../stats.ts";
import { type Calls, createCalls, payloadsOf } from "../calls.ts";
import { createFixture, type Fixture } from "../fixture.ts";
import { withRejectedCommands } from "../injected-bugs.ts";

const MINUTE_MS = 60_000;
const BATCH = 100;

let fixture: Fixture;
let calls: Calls;
let storeAheadMs = 0;
let scripts = 0;

const withClock = (port: RedisPort): RedisPort => {
  const { command, script } = withStoreClock(port, () => storeAheadMs);
  const counted: RedisPort["script"] = (...args) => {
    scripts += 1;
    return script(...args);
  };
  return { command, script: counted };
};

beforeEach(() => {
  storeAheadMs = 0;
  fixture = createFixture(inject("redis"), { wrap: withClock });
  calls = createCalls(fixture);
});

/** The same deployment, in which these partitions are full. */
function fullIn(topic: string, partitions: readonly number[]): Fixture {
  const keys = partitions.map((partition) => `key == '${fixture.keys(topic).stream(partition)}'`);
  const isRefused = `name == 'XADD' and (${keys.join(" or ")})`;
  return createFixture(inject("redis"), {
    instance: fixture.instance,
    wrap: (port) => withRejectedCommands(withClock(port), isRefused),
    random: () => 0,
  });
}

function keyFor(partition: number, partitions: number): string {
  for (let n = 0; ; n += 1) if (partitionOfKey(`k${n}`, partitions) === partition) return `k${n}`;
}

interface Delay {
  readonly of?: Fixture;
  readonly delayMs?: number;
}

async function delay(
  topic: string,
  key: string,
  texts: readonly string[],
  { of = fixture, delayMs = 20_000 }: Delay = {},
) {
  for (let from = 0; from < texts.length; from += BATCH) {
    const messages = texts
      .slice(from, from + BATCH)
      .map((text) => ({ key, payload: JSON.stringify(text), delayMs }));
    await produce(of.request(), topic, messages, null);
  }
}

async function takeAll(from: Calls, topic: string, polls: number): Promise<string[]> {
  const received: string[] = [];
  for (let n = 0; n < polls; n += 1) received.push(...payloadsOf(await from.take(topic)));
  return received;
}

describe("a full partition", () => {
  it("does not hold up the delayed messages of others, and gets its own in order later", async ({
    expect,
  }) => {
    const topic = await calls.newTopic({ partitions: 2 });
    await calls.newGroup(topic, { visibilityMs: 60 * MINUTE_MS });
    const [full, other] = [keyFor(0, 2), keyFor(1, 2)];
    const texts = Array.from({ length: 450 }, (_, n) => `${n}`);
    await delay(topic, full, texts.slice(0, 330));
    await delay(topic, other, ["other"], { delayMs: 30_000 });
    storeAheadMs += MINUTE_MS;
    const of = fullIn(topic, [0]);
    expect(await takeAll(createCalls(of), topic, 3)).toEqual(["other"]);
    const waiting = { length: 1, delayed: 330, groups: [{ lag: 330 }] };
    expect(await readStats(fixture.request(), topic)).toMatchObject(waiting);
    await delay(topic, full, texts.slice(330), { of });
    await delay(topic, other, ["another"], { of, delayMs: 30_000 });
    storeAheadMs += MINUTE_MS;
    expect(await takeAll(createCalls(of), topic, 3)).toEqual(["another"]);
    storeAheadMs += MINUTE_MS;
    expect(await takeAll(calls, topic, 10)).toEqual(texts);
    expect(await readStats(fixture.request(), topic)).toMatchObject({ length: 452, delayed: 0 });
  });

  it("does not make waiting polls fetch continuously, whichever partition it is", async ({
    expect,
  }) => {
    const topic = await calls.newTopic({ partitions: 16 });
    await calls.newGroup(topic);
    for (const partition of [0, 15]) await delay(topic, keyFor(partition, 16), ["a"]);
    storeAheadMs += MINUTE_MS;
    const full = createCalls(fullIn(topic, [0, 15]));
    await full.take(topic);
    scripts = 0;
    expect(await full.take(topic, { waitMs: 4_000 })).toEqual([]);
    // Two fetches of two scripts each. A busy machine may retry some.
    expect(scripts).toBeLessThan(10);
    storeAheadMs += MINUTE_MS;
    expect(await takeAll(calls, topic, 2)).toEqual(["a", "a"]);
  });
});
