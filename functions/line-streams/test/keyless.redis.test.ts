import { beforeEach, inject, it } from "vitest";
import { deleteGroup } from "../delete.ts";
import { putGroup } from "../groups.ts";
import { produce } from "../produce.ts";
import { type Calls, createCalls, GROUP } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";

let fixture: Fixture;
let calls: Calls;

beforeEach(() => {
  fixture = createFixture(inject("redis"));
  calls = createCalls(fixture);
});

/** The partitions of 20 sends without a key. A cold sender has not cached the topic. */
async function partitionsUsed(topic: string, { isCold = true, delayMs = 0 } = {}) {
  const used = new Set<number>();
  for (let count = 0; count < 20; count += 1) {
    const context = fixture.request();
    if (isCold) context.topics.delete(fixture.keys(topic).topic);
    const message = { key: null, payload: "1", ...(delayMs > 0 && { delayMs }) };
    const result = await produce(context, topic, [message], null);
    if (!("positions" in result)) throw new Error(result.kind);
    for (const { partition } of result.positions) used.add(partition);
  }
  return [...used];
}

it.for([
  { isCold: true, delayMs: 0 },
  { isCold: false, delayMs: 0 },
  { isCold: true, delayMs: 60_000 },
  { isCold: false, delayMs: 60_000 },
])(
  "messages without a key share a partition once a group is ordered: %o",
  async (sender, { expect }) => {
    const topic = await calls.newTopic({ partitions: 16 });
    await calls.newGroup(topic);
    expect((await partitionsUsed(topic, sender)).length).toBeGreaterThan(1);
    const ordered = { from: "earliest", visibilityMs: 1_000, maxDeliveries: 3, ordered: true };
    await putGroup(fixture.request(), topic, GROUP, ordered);
    expect(await partitionsUsed(topic, sender)).toEqual([0]);
  },
);

it("they spread again when the last ordered group is deleted", async ({ expect }) => {
  const topic = await calls.newTopic({ partitions: 16 });
  for (const name of ["a", "b"]) await calls.newGroup(topic, { name, ordered: true });
  await deleteGroup(fixture.request(), topic, "a");
  expect(await partitionsUsed(topic)).toEqual([0]);
  await deleteGroup(fixture.request(), topic, "b");
  expect((await partitionsUsed(topic)).length).toBeGreaterThan(1);
});
