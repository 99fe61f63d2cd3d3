/**
 * @module
 * Plays through the example under "How it works" in `../README.md`, with the same steps and values.
 */
import { inject, it } from "vitest";
import { withStoreClock } from "../../../local/testing/stores/store-clock.ts";
import { ACK, createCalls } from "./calls.ts";
import { createFixture } from "./fixture.ts";

it("redelivers a stalled consumer's message, and rejects its late receipt", async ({ expect }) => {
  let elapsedMs = 0;
  const fixture = createFixture(inject("redis"), {
    clock: () => Date.now() + elapsedMs,
    wrap: (port) => withStoreClock(port, () => elapsedMs),
  });
  const { newTopic, newGroup, produce, take, settle } = createCalls(fixture);
  const topic = await newTopic();
  await newGroup(topic, { visibilityMs: 30_000 });

  // 1. The message is appended.
  await produce(topic, ["order-7"]);

  // 2. A receives it, and stalls.
  const first = await take(topic, { consumer: "a" });
  expect(first).toMatchObject([{ payload: '"order-7"', deliveries: 1 }]);

  // 3. It is hidden from B.
  elapsedMs = 10_000;
  expect(await take(topic, { consumer: "b" })).toEqual([]);

  // 4. After the visibility timeout, B receives it.
  elapsedMs = 31_000;
  const second = await take(topic, { consumer: "b" });
  expect(second).toMatchObject([{ payload: '"order-7"', deliveries: 2 }]);

  // 5. Only B can acknowledge it.
  expect(await settle(topic, first, ACK)).toEqual(["stale"]);
  expect(await settle(topic, second, ACK)).toEqual(["ok"]);
  elapsedMs = 62_000;
  expect(await take(topic, { consumer: "b" })).toEqual([]);
});
