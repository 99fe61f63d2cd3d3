/** @module A topic with one group, behind a link that can fail, on a store whose clock the test can advance. */
import { expect } from "vitest";
import { FaultyLink } from "../../../../local/testing/faults/faulty-link.ts";
import { withStoreClock } from "../../../../local/testing/stores/store-clock.ts";
import type { GroupDefinition } from "../../../../shared/protocols/line-streams/group-config.ts";
import type { TopicDefinition } from "../../../../shared/protocols/line-streams/topic-config.ts";
import type { RedisPort } from "../../../../shared/redis/port.ts";
import { toDelayedJson } from "../../identifiers/message-id.ts";
import { type InFlightMessage, listInFlight } from "../../listings.ts";
import { setPaused } from "../../pause.ts";
import { produce } from "../../produce.ts";
import { readStats } from "../../stats.ts";
import { createCalls, formatDeliveries, GROUP, nack, readPages } from "../calls.ts";
import { createFixture } from "../fixture.ts";

export const HOUR_MS = 3_600_000;

export async function openQueue(
  redis: RedisPort,
  group: Partial<GroupDefinition> = {},
  limits: Partial<TopicDefinition> = {},
) {
  let aheadMs = 0;
  const link = new FaultyLink();
  const port = withStoreClock(redis, () => aheadMs);
  const fixture = createFixture(link.redis(port), link);
  const calls = createCalls(fixture);
  const topic = await calls.newTopic(limits);
  await calls.newGroup(topic, { maxDeliveries: 5, visibilityMs: HOUR_MS, ...group });
  const of = { topic, group: GROUP };
  return {
    ...{ link, port, fixture, calls, topic, of },
    passHours(hours: number) {
      aheadMs += hours * HOUR_MS;
    },
    send: (...payloads: string[]) => calls.produce(topic, payloads),
    async delay(text: string, hours = 1) {
      const message = { key: "k", payload: JSON.stringify(text), delayMs: hours * HOUR_MS };
      const sent = await produce(fixture.request(), topic, [message], text);
      expect.assert(sent.kind === "delayed" && sent.positions[0]);
      return toDelayedJson(sent.positions[0]);
    },
    take: async () => formatDeliveries(await calls.take(topic)),
    /** Polls, fails the first message, and returns the others. */
    async failFirst(delayMs = HOUR_MS) {
      const messages = await calls.take(topic);
      expect(await calls.settle(topic, messages.slice(0, 1), nack(delayMs))).toEqual(["ok"]);
      return messages.slice(1);
    },
    async inFlight(index = 0): Promise<InFlightMessage> {
      const [page] = await readPages(() => listInFlight(fixture.request(), of, { limit: 100 }));
      return page?.[index] ?? expect.unreachable();
    },
    stats: async () => (await readStats(fixture.request(), topic))?.groups[0],
    pause: (key?: string) => setPaused(fixture.request(), of, "pause", key),
    resume: (key?: string) => setPaused(fixture.request(), of, "resume", key),
  };
}
