/** Redis serves nobody else while a script runs, so these tests limit what one script may load and free. */
import { beforeEach, describe, it } from "vitest";
import { maintainTopic } from "../../../durable-objects/line-streams/topic-maintenance.ts";
import { useTestStores } from "../../../local/testing/use-test-stores.ts";
import { readLetters, redriveAll } from "../dead-letters.ts";
import { decodeCursor } from "../identifiers/cursor.ts";
import { readStats } from "../stats.ts";
import { type Calls, createCalls, GROUP } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";
import { withScripts } from "./injected-bugs.ts";

const stores = useTestStores("redis");
const LARGE_BYTES = 60_000;
/** Fails a script that loads more than 2.5 MB, or trims more than 500 messages. */
const METER =
  `local store, loaded, freed = redis, 0, 0 local redis = setmetatable({}, { __index = store })
  local function add(reply)
    if type(reply) == 'string' then loaded = loaded + #reply end
    for _, part in ipairs(type(reply) == 'table' and reply or {}) do add(part) end
  end
  redis.call = function(name, ...)
    local reply = store.call(name, ...) add(reply)
    if name == 'XTRIM' then freed = freed + reply end
    if loaded > 2500000 or freed > 500 then error('blocks Redis') end
    return reply
  end`.replaceAll("\n", " ");

let fixture: Fixture;
let calls: Calls;

beforeEach(() => {
  fixture = createFixture(stores.redis, {
    wrap: (port) => withScripts(port, (source) => source.replace("\n", () => `\n${METER}\n`)),
  });
  calls = createCalls(fixture);
});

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

  it("is exact for small payloads, whatever they add up to", async ({ expect }) => {
    expect(await lagsOf({ count: 502, bytes: 1_000 })).toEqual(Array(2).fill([1_000, true]));
  });

  it("is a lower bound for large ones, but never 0", async ({ expect }) => {
    expect(await lagsOf({ count: 50, bytes: LARGE_BYTES })).toEqual([
      [17, false],
      [1, false],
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
  expect(await redriveAll(request(), of)).toEqual({ kind: "redriven", redriven: 50 });
  expect((await readStats(request(), topic))?.groups).toMatchObject([{ lag: 50, dead: 0 }]);
});
