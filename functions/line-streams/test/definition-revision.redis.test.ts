import { beforeEach, describe, inject, it } from "vitest";
import { FaultyLink } from "../../../local/testing/faults/faulty-link.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { FAULTS, withFault } from "../../../local/testing/write-contract.ts";
import type { GroupDefinition } from "../../../shared/protocols/line-streams/group-config.ts";
import { deleteGroup } from "../delete.ts";
import { putGroup, readGroup } from "../groups.ts";
import { ACK, createCalls, formatDeliveries, GROUP } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";

const port = useDirectRedis(inject("redis"));
let fixture: Fixture;
let topic: string;

beforeEach(async () => {
  fixture = createFixture(inject("redis"));
  topic = await createCalls(fixture).newTopic();
});

const USUAL = { from: "earliest", visibilityMs: 60_000, maxDeliveries: 3, ordered: false };

const put = (definition: Partial<GroupDefinition>, revision?: number, name = GROUP) =>
  putGroup(fixture.request(), topic, name, { ...USUAL, ...definition }, revision);

const read = (name = GROUP) => readGroup(fixture.request(), topic, name);

/** Compared as strings, 9 would be the highest. */
const ORDERS = [
  [2, 9, 10],
  [2, 10, 9],
  [9, 2, 10],
  [9, 10, 2],
  [10, 2, 9],
  [10, 9, 2],
];

describe("definitions of a group with revisions", () => {
  it("end with the highest revision, in every order", async ({ expect }) => {
    for (const order of ORDERS) {
      const name = order.join("-");
      let highest = 0;
      for (const revision of order) {
        const later = revision > highest ? "changed" : "unchanged";
        const kind = highest === 0 ? "created" : later;
        highest = Math.max(highest, revision);
        const group = { maxDeliveries: highest, definitionRevision: highest };
        const answer = await put({ maxDeliveries: revision }, revision, name);
        expect(answer).toMatchObject({ kind, group });
        expect(await read(name)).toMatchObject(group);
      }
    }
  });

  it("end with the highest revision when they are concurrent", async ({ expect }) => {
    const puts = await Promise.all(ORDERS.flat().map((n) => put({ maxDeliveries: n }, n)));
    expect(puts.filter(({ kind }) => kind === "created")).toHaveLength(1);
    expect(await read()).toMatchObject({ maxDeliveries: 10, definitionRevision: 10 });
  });

  it("apply whenever they differ, unless both name a revision and theirs is lower", async ({
    expect,
  }) => {
    await put({}, 2);
    expect(await put({}, 2)).toMatchObject({ kind: "unchanged" });
    expect(await put({ ordered: true }, 2)).toMatchObject({ kind: "changed", replacements: 1 });
    expect(await put({}, 0)).toMatchObject({ kind: "changed", replacements: 2 });
    expect(await read()).not.toHaveProperty("definitionRevision");
  });

  it("are rejected for a different start position, unless they are older", async ({ expect }) => {
    await put({}, 2);
    const group = { from: "earliest", definitionRevision: 2 };
    const before = await read();
    expect(await put({ from: "latest" }, 1)).toMatchObject({ kind: "unchanged", group });
    expect(await put({ from: "latest" }, 2)).toMatchObject({ kind: "differs", group });
    expect(await put({ from: "latest" }, 3)).toMatchObject({ kind: "differs", group });
    expect(await read()).toEqual(before);
  });

  it("do not undo a change that was made without a revision", async ({ expect }) => {
    await put({}, 2);
    const group = { maxDeliveries: 1, definitionRevision: 2 };
    expect(await put({ maxDeliveries: 1 })).toMatchObject({ kind: "changed", group });
    expect(await put({}, 2)).toMatchObject({ kind: "unchanged", group });
    expect(await put({}, 3)).toMatchObject({ kind: "changed" });
  });

  it("get the first result when they are retried, and undo nothing when they are late", async ({
    expect,
  }) => {
    const link = new FaultyLink();
    fixture = createFixture(link.redis(port), link);
    topic = await createCalls(fixture).newTopic();
    await put({ maxDeliveries: 1 }, 1);
    for (const [i, fault] of Object.values(FAULTS).entries()) {
      const [old, newer] = [2 * i + 2, 2 * i + 3];
      expect(await withFault(link, fault, () => put({ maxDeliveries: old }, old))).toMatchObject({
        kind: "changed",
        group: { maxDeliveries: old, definitionRevision: old },
      });
      await deleteGroup(fixture.request(), topic, GROUP);
      await put({ maxDeliveries: newer }, 1);
      await link.deliverLate();
      expect(await read()).toMatchObject({ maxDeliveries: newer, definitionRevision: 1 });
    }
  });
});

describe("a group of an earlier version", () => {
  it("gets a revision, and keeps its text, its position and its receipts", async ({ expect }) => {
    const [calls, key] = [createCalls(fixture), fixture.keys(topic).group(GROUP).group];
    await put({});
    await fixture.inspect().command(["HDEL", key, "defined"]);
    await calls.produce(topic, ["a", "b"]);
    const held = await calls.take(topic, { max: 1 });
    const before = await read();
    expect(before).not.toHaveProperty("definitionRevision");
    expect(before?.text).toMatch(/^1 \S+ \d+ 1 earliest 60000 3 0$/);
    expect(await put({}, 1)).toMatchObject({ kind: "unchanged" });
    expect(await read()).toEqual({ ...before, definitionRevision: 1, declared: USUAL });
    expect(await calls.settle(topic, held, ACK)).toEqual(["ok"]);
    expect(formatDeliveries(await calls.take(topic))).toEqual(["b 1"]);
  });
});
