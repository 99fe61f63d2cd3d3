import { describe, expect, it } from "vitest";
import { FaultyLink } from "../../../local/testing/faults/faulty-link.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { describeWrites, FAULTS, withFault } from "../../../local/testing/write-contract.ts";
import { ACK, createCalls, formatDeliveries, nack } from "./calls.ts";
import { createFixture } from "./fixture.ts";

describeWrites("an append to a topic", {
  cost: { roundTrips: 1, requests: 1 },
  async open(link, redis) {
    const { newTopic, newGroup, produce, take } = createCalls(
      createFixture(link.redis(redis), link),
    );
    const topic = await newTopic();
    await newGroup(topic, { visibilityMs: 600_000 });
    const received: string[] = [];
    const next = async () => {
      const payload = crypto.randomUUID();
      return {
        async send(deadlineMs: number) {
          const produced = await produce(topic, [payload], { deadlineMs });
          expect(produced).toMatchObject({ kind: "appended", isReplay: false });
          return "applied" as const;
        },
        async timesApplied() {
          for (let got = await take(topic); got.length > 0; got = await take(topic)) {
            received.push(...formatDeliveries(got));
          }
          return received.filter((message) => message === `${payload} 1`).length;
        },
      };
    };
    return { next };
  },
});

describe("a consumer", () => {
  const redis = useDirectRedis();
  const open = async (...messages: readonly string[]) => {
    const link = new FaultyLink();
    const calls = createCalls(createFixture(link.redis(redis), link));
    const topic = await calls.newTopic();
    await calls.newGroup(topic);
    await calls.take(topic);
    await calls.produce(topic, messages);
    return { link, topic, ...calls };
  };

  for (const [what, fault] of Object.entries(FAULTS)) {
    it(`receives the same messages, and no others, when the first attempt ${what}`, async () => {
      const { link, topic, take, settle } = await open("a", "b", "c");
      const first = await withFault(link, fault, () => take(topic, { max: 2 }));
      expect(formatDeliveries(first)).toEqual(["a 1", "b 1"]);
      await link.deliverLate();
      expect(formatDeliveries(await take(topic))).toEqual(["c 1"]);
      expect(await settle(topic, first, ACK)).toEqual(["ok", "ok"]);
    });

    it(`settles once when the first attempt ${what}`, async () => {
      const { link, topic, take, settle } = await open("a", "b");
      const [a, b] = await take(topic);
      if (!a || !b) throw new Error("two messages");
      expect(await withFault(link, fault, () => settle(topic, [a], ACK))).toEqual(["ok"]);
      await link.deliverLate();
      expect(await withFault(link, fault, () => settle(topic, [b], nack()))).toEqual(["ok"]);
      await link.deliverLate();
      expect(formatDeliveries(await take(topic))).toEqual(["b 2"]);
    });
  }
});
