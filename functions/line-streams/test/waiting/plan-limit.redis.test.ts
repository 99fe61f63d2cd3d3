import { describe, inject, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { consume } from "../../consume.ts";
import { decodeEventId, resume, streamEvents } from "../../http/subscribe.ts";
import { ACK, createCalls, GROUP, payloadsOf } from "../calls.ts";
import { createFixture } from "../fixture.ts";
import { invocation, SUBREQUESTS_MAX } from "./invocation.ts";

describe("on a plan that allows 50 subrequests", () => {
  it("a subscription ends before the limit, and the next one continues after its last event", async ({
    expect,
  }) => {
    const fixture = createFixture(inject("redis"));
    const calls = createCalls(fixture);
    const topic = await calls.newTopic();
    await calls.newGroup(topic, { visibilityMs: 60_000 });
    const { group } = fixture.keys(topic).group(GROUP);
    const config = await fixture.inspect().command(["HGET", group, "config"]);
    const revision = String(config).split(" ")[1] ?? "";
    const subscriber = { topic, group: GROUP, consumer: "ann" };
    const seen: number[] = [];
    const sentBy: number[] = [];
    let last = "";
    let next = 0;
    while (next < 100) {
      const { wrap, sent } = invocation();
      const accessFor = (deadlineMs: number) => {
        const context = fixture.request({ deadlineMs });
        return { ...context, redis: wrap(context.redis) };
      };
      const heard = decodeEventId(last);
      if (heard !== null) await resume(accessFor(10_000), subscriber, heard);
      const { signal } = new AbortController();
      for await (const text of streamEvents({ ...subscriber, revision }, accessFor, signal)) {
        const [, id = last, payload] = /^id: (.*)\n.*\ndata: .*"payload":"(\d+)"/.exec(text) ?? [];
        last = id;
        if (payload !== undefined) seen.push(Number(payload));
        await calls.produce(topic, [`${next}`]);
        next += 1;
      }
      sentBy.push(sent());
    }
    expect(seen).toEqual(Array.from(seen, (_, at) => at));
    expect(seen.length).toBeGreaterThan(80);
    // The first subscription has discovered the limit.
    expect(sentBy[0]).toBeGreaterThan(SUBREQUESTS_MAX);
    expect(Math.max(...sentBy.slice(1))).toBeLessThan(SUBREQUESTS_MAX);
  });

  it("a poll with too many fruitless wake-ups ends without messages", async ({ expect }) => {
    const fixture = createFixture(inject("redis"));
    const calls = createCalls(fixture);
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    const { wrap, sent } = invocation();
    const context = fixture.request({ deadlineMs: 30_000 });
    const monitor = { ...context.monitor, next: async () => "look" as const };
    const pollRequest = { topic, group: GROUP, consumer: "ann", max: 1, waitMs: 20_000 };
    const { signal } = new AbortController();
    const found = await consume(
      { ...context, redis: wrap(context.redis), monitor },
      pollRequest,
      signal,
    );
    expect(found).toMatchObject({ kind: "messages", messages: [] });
    expect(sent()).toBe(SUBREQUESTS_MAX + 1);
    await calls.produce(topic, ["a"]);
    const messages = await calls.take(topic, { consumer: "bob" });
    expect(payloadsOf(messages)).toEqual(["a"]);
    expect(await calls.settle(topic, messages, ACK)).toEqual(["ok"]);
  });
});

describe("a subscription that another failure cuts off", () => {
  it("logs the cause", async ({ expect }) => {
    const warn = spyOnLog("warn");
    const fixture = createFixture({ ...inject("redis"), token: "wrong" });
    const subscription = { topic: "orders", group: GROUP, consumer: "ann", revision: "" };
    const events = streamEvents(
      subscription,
      () => fixture.request(),
      new AbortController().signal,
    );
    await expect(async () => {
      for await (const _ of events);
    }).rejects.toMatchObject({ storeCode: "WRONGPASS" });
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("was cut off (redis: "));
  });
});
