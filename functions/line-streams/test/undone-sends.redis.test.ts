import { expect, inject, it } from "vitest";
import { createTap } from "../../../local/testing/faults/redis-interceptor.ts";
import { readStats } from "../stats.ts";
import { ACK, createCalls } from "./calls.ts";
import { createFixture, virtualTime } from "./fixture.ts";

it("a send that arrives after its deadline adds nothing to a group's lag", async () => {
  const fixture = createFixture(inject("redis"));
  const calls = createCalls(fixture);
  const topic = await calls.newTopic();
  await calls.newGroup(topic);
  const tap = createTap(() => fixture.inspect());
  const time = virtualTime();
  let behindMs = 0;
  const late = createFixture(inject("redis"), {
    ...time,
    clock: () => time.clock() - behindMs,
    wrap: tap.wrap,
    instance: fixture.instance,
  });
  const lag = async () => (await readStats(fixture.request(), topic))?.groups[0];
  const drain = async () => await calls.settle(topic, await calls.take(topic), ACK);

  // An isolate's first send reads the store's clock for the retention, and so would be rejected before it appends.
  await createCalls(late).produce(topic, ["first"]);
  await drain();
  behindMs = 60_000;
  await tap.holding(() => createCalls(late).produce(topic, ["late"]));
  for (const _copy of [1, 2, 3]) expect(await tap.again()).toEqual(["expired", expect.any(Number)]);
  const stream = await fixture
    .inspect()
    .command(["XINFO", "STREAM", fixture.keys(topic).stream(0)]);
  expect(String(stream)).toContain("entries-added,4");
  expect(await lag()).toMatchObject({ lag: 0, lagIsExact: true });
  await calls.produce(topic, ["a"]);
  expect(await lag()).toMatchObject({ lag: 1, lagIsExact: true });
  await drain();
  expect(await lag()).toMatchObject({ lag: 0, lagIsExact: true });
  await calls.produce(topic, ["b", "c"]);
  expect(await lag()).toMatchObject({ lag: 2, lagIsExact: true });
  await drain();
  expect(await lag()).toMatchObject({ lag: 0, lagIsExact: true });
});
