import { beforeEach, describe, it } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { memorySql } from "../../../local/testing/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/use-test-stores.ts";
import { placeOf, RingStand } from "./fixture.ts";

const redis = useDirectRedis();
let stand: RingStand;

beforeEach(() => {
  stand = new RingStand(redis, () => new RingRows(memorySql()));
});

const withFour = async () => {
  await stand.settle();
  await stand.coordinator.join("node-4");
  await stand.settle();
};

describe("an operator", () => {
  it("can remove a node that fails while it leaves", async ({ expect }) => {
    await withFour();
    stand.coordinator.leave("node-1");
    await stand.coordinator.round();
    stand.down.add("node-1");
    await stand.settle();
    expect(stand.rows.operations.last()).toMatchObject({ state: "done" });
  });

  it("can replace a node that never returns", async ({ expect }) => {
    await stand.settle();
    await stand.worker().put("key", "1");
    stand.down.add("node-2");
    await stand.settle();
    expect(await stand.coordinator.join("node-4")).toMatchObject({ kind: "begun" });
    await stand.settle();
    expect(stand.rows.operations.last()).toMatchObject({ state: "done" });
    expect(stand.coordinator.leave("node-2")).toMatchObject({ kind: "begun" });
    await stand.settle();
    expect(stand.rows.operations.last()).toMatchObject({ state: "done" });
    expect(stand.rows.partitions.flatMap(({ current }) => current.members)).not.toContain("node-2");
    stand.down.add("node-1");
    await stand.settle();
    expect((await stand.worker().get("key"))?.valueBase64).toBe("1");
  });

  it("may stop a node as soon as it has left", async ({ expect }) => {
    await withFour();
    stand.coordinator.leave("node-1");
    while (stand.rows.operations.last()?.state === "running") await stand.coordinator.round();
    stand.down.add("node-1");
    // This throws if the coordinator never has nothing to do.
    await stand.settle();
    expect(stand.coordinator.members()).not.toContain("node-1");
  });

  it("adds a node once when asked twice at the same time", async ({ expect }) => {
    await stand.settle();
    const twice = [stand.coordinator.join("node-4"), stand.coordinator.join("node-4")];
    const replies = await Promise.all(twice);
    expect(replies.map(({ kind }) => kind)).toEqual(["begun", "refused"]);
  });

  it("cannot add or remove a node before the ring exists", async ({ expect }) => {
    expect(await stand.coordinator.join("node-4")).toMatchObject({ code: "not_started" });
    expect(stand.coordinator.leave("node-1")).toMatchObject({ code: "not_started" });
  });

  it("may add a node that fails while another one is away", async ({ expect }) => {
    await stand.settle();
    stand.down.add("node-2");
    await stand.settle();
    await stand.coordinator.join("node-4");
    await stand.coordinator.round();
    stand.down.add("node-4");
    // This throws if the coordinator tries again without a pause.
    await stand.settle();
    expect(stand.rows.operations.last()).toMatchObject({ state: "running" });
    stand.down.clear();
    await stand.settle();
    expect(stand.rows.operations.last()).toMatchObject({ state: "done" });
  });

  it("can cancel adding a node that has failed", async ({ expect }) => {
    await stand.settle();
    await stand.coordinator.join("node-4");
    const joining = stand.rows.operations.last()?.id ?? "";
    await stand.coordinator.round();
    stand.down.add("node-4");
    await stand.settle();
    expect(stand.rows.operations.find(joining)).toMatchObject({ state: "running" });
    expect(stand.coordinator.leave("node-4")).toMatchObject({ kind: "begun" });
    expect(stand.rows.operations.find(joining)).toMatchObject({ state: "failed" });
    await stand.settle();
    expect(stand.rows.operations.last()).toMatchObject({ kind: "leave", state: "done" });
  });
});

describe("deleting all keys", () => {
  it("names the node that it waits for, and cancels the running operation", async ({ expect }) => {
    await stand.settle();
    const first = await stand.coordinator.discard();
    const second = await stand.coordinator.discard();
    stand.down.add("node-3");
    await stand.coordinator.round();
    expect(stand.rows.operations.find(first)).toMatchObject({ state: "failed" });
    expect(stand.rows.operations.find(second)?.detail).toContain(
      "These nodes do not answer: node-3",
    );
  });

  it("also works when it is requested during a round of the coordinator", async ({ expect }) => {
    await stand.settle();
    await stand.worker().put("key", "1");
    stand.coordinator.reported(0, "node-1", "silent");
    const round = stand.coordinator.round();
    const operation = await stand.coordinator.discard();
    await round;
    expect(stand.rows.operations.find(operation)).toMatchObject({ state: "running" });
    await stand.settle();
    expect(stand.rows.operations.find(operation)).toMatchObject({ state: "done" });
    expect(await stand.worker().get("key")).toBeNull();
  });

  it("deletes nothing while a node does not answer, and the ring keeps working", async ({
    expect,
  }) => {
    await stand.settle();
    const worker = stand.worker();
    await worker.put("key", "1");
    stand.down.add("node-2");
    const operation = await stand.coordinator.discard();
    await stand.settle();
    expect((await worker.get("key"))?.valueBase64).toBe("1");
    expect(await worker.put("key", "2")).toMatchObject({ kind: "written" });
    expect(stand.rows.operations.find(operation)).toMatchObject({ state: "running" });
    stand.down.delete("node-2");
    await stand.settle();
    expect(stand.rows.operations.find(operation)).toMatchObject({ state: "done" });
    expect(await stand.worker().get("key")).toBeNull();
  });

  it("goes on when a node returns that was removed while it was down", async ({ expect }) => {
    await withFour();
    stand.down.add("node-1");
    await stand.settle();
    stand.coordinator.leave("node-1");
    await stand.settle();
    const operation = await stand.coordinator.discard();
    await stand.settle();
    expect(stand.rows.operations.find(operation)).toMatchObject({ state: "running" });
    // Nobody reports that it has returned.
    expect(stand.coordinator.restMs()).toBeLessThanOrEqual(60_000);
    stand.down.delete("node-1");
    await stand.settle();
    expect(stand.rows.operations.find(operation)).toMatchObject({ state: "done" });
  });

  it("keeps keys that are written after the request has returned", async ({ expect }) => {
    await stand.settle();
    const worker = stand.worker();
    await worker.put("before", "1");
    await stand.coordinator.discard();
    const [written] = await Promise.all([worker.put("after", "1"), stand.settle()]);
    expect(written).toMatchObject({ kind: "written", isCreated: true });
    const other = stand.worker();
    expect((await other.get("after"))?.valueBase64).toBe("1");
    expect(await other.get("before")).toBeNull();
  });
});

describe("a ring that cannot be created", () => {
  it("logs the reason once, and is not tried again until somebody uses it", async ({ expect }) => {
    stand.down.add("node-2");
    for (let round = 0; round < 3; round += 1) expect(await stand.coordinator.round()).toBeNull();
    expect(stand.rows.events(0, 10)).toMatchObject([{ kind: "waiting" }]);
  });
});

describe("a write that is repeated within a minute", () => {
  it("is recognised even if the key was deleted and all keys were checked meanwhile", async ({
    expect,
  }) => {
    await stand.settle();
    const worker = stand.worker();
    const content = { valueBase64: "MQ==", contentType: "" };
    const op = { id: "caller", body: "b", nonce: "1" };
    const write = { key: "key", content, op, condition: { kind: "none" } } as const;
    await worker.send(write);
    await worker.put("key", null);
    stand.aheadMs = 40_000;
    const { partition } = placeOf("key");
    const row = stand.rows.partitions[partition];
    if (row !== undefined) stand.rows.savePartition({ ...row, sweepsAtMs: [0] });
    for (let round = 0; round < 40; round += 1) await stand.coordinator.round();
    // The record is still needed, so there will be another check.
    expect(stand.rows.partitions[partition]?.sweepsAtMs).toEqual([expect.any(Number)]);
    expect(stand.rows.partitions[partition]?.sweepsAtMs).not.toEqual([0]);
    await worker.send({ ...write, op: { ...op, nonce: "2" } });
    expect(await worker.get("key")).toBeNull();
  });
});

describe("the events", () => {
  it("tell why a node is down", async ({ expect }) => {
    await stand.settle();
    stand.down.add("node-2");
    await stand.settle();
    expect(stand.rows.lastEvent()).toMatchObject({ kind: "election" });
    const down = stand.rows.events(0, 100).find(({ kind }) => kind === "down");
    expect(down).toMatchObject({ node: "node-2", detail: "was suspect (redis: unreachable)" });
  });
});

describe("a ring of three", () => {
  it("distributes leaders evenly again after the coordinator lost its storage while a node was down", async ({
    expect,
  }) => {
    await stand.settle();
    stand.down.add("node-1");
    await stand.settle();
    stand.forgetRows();
    await stand.settle();
    stand.down.delete("node-1");
    await stand.settle();
    const led = stand.rows.facts.assignment.filter(([leader]) => leader === "node-1");
    expect(led.length).toBeGreaterThan(80);
  });

  it("works again as soon as the second failed node returns", async ({ expect }) => {
    await stand.settle();
    for (const node of ["node-1", "node-2"]) {
      stand.down.add(node);
      await stand.settle();
    }
    expect(stand.coordinator.down()).toEqual(["node-1"]);
    stand.down.delete("node-2");
    expect(await stand.worker().put("key", "1")).toMatchObject({ kind: "written" });
  });
});

describe("a ring of four", () => {
  it("elects a leader for all keys that still have two nodes, after two nodes have failed", async ({
    expect,
  }) => {
    await withFour();
    for (const node of ["node-1", "node-2"]) {
      stand.down.add(node);
      await stand.settle();
    }
    const isUp = (node: string) => !stand.down.has(node);
    const able = stand.rows.partitions.filter(
      ({ current }) => current.members.filter(isUp).length >= 2,
    );
    expect(able.length).toBeGreaterThan(0);
    expect(able.filter(({ current }) => !isUp(current.leader))).toEqual([]);
  });
});
