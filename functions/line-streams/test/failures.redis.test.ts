import { beforeEach, describe, inject, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import type { Settlement } from "../acknowledge.ts";
import { readLetters, redriveAll } from "../dead-letters.ts";
import { messageId } from "../identifiers/message-id.ts";
import { readStats } from "../stats.ts";
import { ACK, type Calls, createCalls, formatDeliveries, GROUP, nack } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";

const HOUR_MS = 3_600_000;
let fixture: Fixture;
let calls: Calls;
let topic: string;
let logged: string[];

beforeEach(async () => {
  fixture = createFixture(inject("redis"));
  calls = createCalls(fixture);
  topic = await calls.newTopic();
  logged = [];
  spyOnLog("warn").mockImplementation((line) => logged.push(line));
});

const failed = (error: string, delayMs = 0, permanent = false): Settlement => ({
  kind: "nack",
  delayMs,
  failure: { error, permanent },
});

async function letters() {
  const page = await readLetters(
    fixture.request(),
    { topic, group: GROUP },
    { limit: 9, after: null },
  );
  return page.kind === "letters" ? page.letters : [];
}

const heldFields = () =>
  fixture.inspect().command(["HKEYS", fixture.keys(topic).group(GROUP).held(0)]);

describe("a failed message", () => {
  it("becomes a dead letter with its last error at once, which is logged without the error", async ({
    expect,
  }) => {
    await calls.newGroup(topic, { maxDeliveries: 2, visibilityMs: HOUR_MS });
    await calls.produce(topic, ["a"]);
    await calls.settle(topic, await calls.take(topic), failed("first secret"));
    expect(await letters()).toEqual([]);
    const last = await calls.take(topic);
    await calls.settle(topic, last, failed('second "secret" ü', HOUR_MS));
    expect(await letters()).toMatchObject([
      { deliveries: 2, consumer: "ann", lastError: 'second "secret" ü', isPermanent: false },
    ]);
    expect(await calls.settle(topic, last, failed("again", HOUR_MS))).toEqual(["ok"]);
    expect(logged).toEqual([
      expect.stringContaining(`${last.map(messageId)} became a dead letter`),
    ]);
    expect(logged.join()).not.toContain("secret");
    expect(await readStats(fixture.request(), topic)).toMatchObject({
      groups: [{ pending: 0, dead: 1, consumers: [{ pending: 0 }] }],
    });
    expect(await heldFields()).toEqual([]);
  });

  it("keeps an earlier error if its last delivery reports none", async ({ expect }) => {
    await calls.newGroup(topic, { maxDeliveries: 2, visibilityMs: HOUR_MS });
    await calls.produce(topic, ["a"]);
    await calls.settle(topic, await calls.take(topic), failed("earlier"));
    await calls.settle(topic, await calls.take(topic), nack());
    expect(await calls.take(topic)).toEqual([]);
    expect(await letters()).toMatchObject([{ lastError: "earlier" }]);
    expect(logged).toEqual([expect.stringContaining("became a dead letter")]);
    expect(await heldFields()).toEqual([]);
  });

  it("has no error if an earlier release made it a dead letter", async ({ expect }) => {
    await calls.newGroup(topic);
    const redis = fixture.inspect();
    const keys = fixture.keys(topic).group(GROUP);
    await redis.command(["HSET", keys.letters, "1-0-0", '[3,1798294192330,"ann","","7"]']);
    await redis.command(["ZADD", keys.dead, 1, "1-0-0"]);
    expect(await letters()).toMatchObject([
      { payload: "7", lastError: undefined, isPermanent: false },
    ]);
  });

  it("leaves no error behind when it succeeds", async ({ expect }) => {
    await calls.newGroup(topic, { visibilityMs: HOUR_MS });
    await calls.produce(topic, ["a"]);
    await calls.settle(topic, await calls.take(topic), failed("once"));
    await calls.settle(topic, await calls.take(topic), ACK);
    expect(await heldFields()).toEqual([]);
  });

  it("is not redelivered after a permanent failure, and frees its partition", async ({
    expect,
  }) => {
    await calls.newGroup(topic, { ordered: true, visibilityMs: HOUR_MS });
    await calls.produce(topic, ["a", "b"]);
    const taken = await calls.take(topic);
    await calls.settle(topic, taken.slice(0, 1), failed("no such user", HOUR_MS, true));
    expect(await letters()).toMatchObject([{ payload: '"a"', deliveries: 1, isPermanent: true }]);
    const behind = await calls.take(topic);
    expect(formatDeliveries(behind)).toEqual(["b 1"]);
    await calls.settle(topic, behind, ACK);
    await redriveAll(fixture.request(), { topic, group: GROUP });
    expect(formatDeliveries(await calls.take(topic))).toEqual(["a 1"]);
  });
});
