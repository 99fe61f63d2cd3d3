import { beforeEach, describe, it } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { placeOf, RingFixture } from "./fixture.ts";

const redis = useDirectRedis();
let fixture: RingFixture;

beforeEach(() => {
  fixture = new RingFixture(redis, () => new RingRows(memorySql()));
});

const withFour = async () => {
  await fixture.settle();
  await fixture.coordinator.join("node-4");
  await fixture.settle();
};

describe("an operator", () => {
  it("can remove a node that fails while it leaves", async ({ expect }) => {
    await withFour();
    fixture.coordinator.leave("node-1");
    await fixture.coordinator.round();
    fixture.down.add("node-1");
    await fixture.settle();
    expect(fixture.rows.operations.last()).toMatchObject({ state: "done" });
  });

  it("can replace a node that never returns", async ({ expect }) => {
    await fixture.settle();
    await fixture.worker().put("key", "1");
    fixture.down.add("node-2");
    await fixture.settle();
    expect(await fixture.coordinator.join("node-4")).toMatchObject({ kind: "begun" });
    await fixture.settle();
    expect(fixture.rows.operations.last()).toMatchObject({ state: "done" });
    expect(fixture.coordinator.leave("node-2")).toMatchObject({ kind: "begun" });
    await fixture.settle();
    expect(fixture.rows.operations.last()).toMatchObject({ state: "done" });
    expect(fixture.rows.partitions.flatMap(({ current }) => current.members)).not.toContain(
      "node-2",
    );
    fixture.down.add("node-1");
    await fixture.settle();
    expect((await fixture.worker().get("key"))?.valueBase64).toBe("1");
  });

  it("may stop a node as soon as it has left", async ({ expect }) => {
    await withFour();
    fixture.coordinator.leave("node-1");
    while (fixture.rows.operations.last()?.state === "running") await fixture.coordinator.round();
    fixture.down.add("node-1");
    // This throws if the coordinator never becomes idle.
    await fixture.settle();
    expect(fixture.coordinator.state().nodes.map(({ id }) => id)).not.toContain("node-1");
  });

  it("adds a node only once for two concurrent requests", async ({ expect }) => {
    await fixture.settle();
    const twice = [fixture.coordinator.join("node-4"), fixture.coordinator.join("node-4")];
    const replies = await Promise.all(twice);
    expect(replies.map(({ kind }) => kind)).toEqual(["begun", "refused"]);
  });

  it("cannot add or remove a node before the ring exists", async ({ expect }) => {
    expect(await fixture.coordinator.join("node-4")).toMatchObject({ code: "not_started" });
    expect(fixture.coordinator.leave("node-1")).toMatchObject({ code: "not_started" });
  });

  it("may add a node that fails while another node is unavailable", async ({ expect }) => {
    await fixture.settle();
    fixture.down.add("node-2");
    await fixture.settle();
    await fixture.coordinator.join("node-4");
    await fixture.coordinator.round();
    fixture.down.add("node-4");
    // This throws if the coordinator retries without a pause.
    await fixture.settle();
    expect(fixture.rows.operations.last()).toMatchObject({ state: "running" });
    fixture.down.clear();
    await fixture.settle();
    expect(fixture.rows.operations.last()).toMatchObject({ state: "done" });
  });

  it("can cancel adding a node that has failed", async ({ expect }) => {
    await fixture.settle();
    await fixture.coordinator.join("node-4");
    const joining = fixture.rows.operations.last()?.id ?? "";
    await fixture.coordinator.round();
    fixture.down.add("node-4");
    await fixture.settle();
    expect(fixture.rows.operations.find(joining)).toMatchObject({ state: "running" });
    expect(fixture.coordinator.leave("node-4")).toMatchObject({ kind: "begun" });
    expect(fixture.rows.operations.find(joining)).toMatchObject({ state: "failed" });
    await fixture.settle();
    expect(fixture.rows.operations.last()).toMatchObject({ kind: "leave", state: "done" });
  });
});

describe("deleting all keys", () => {
  async function bootstrap(): Promise<string> {
    const result = await fixture.coordinator.bootstrap();
    if (result.kind === "refused") throw new Error(result.detail);
    return result.operation;
  }

  it("cancels the running operation, and names a node that fails after it has begun", async ({
    expect,
  }) => {
    await fixture.settle();
    await fixture.coordinator.join("node-4");
    const joining = fixture.rows.operations.last()?.id ?? "";
    const operation = await bootstrap();
    expect(await bootstrap()).toBe(operation);
    fixture.down.add("node-3");
    await fixture.coordinator.round();
    expect(fixture.rows.operations.find(joining)).toMatchObject({ state: "failed" });
    expect(fixture.rows.operations.find(operation)?.detail).toContain("node-3 does not respond");
  });

  it("also works when it is requested during a round of the coordinator", async ({ expect }) => {
    await fixture.settle();
    await fixture.worker().put("key", "1");
    fixture.coordinator.reported(0, "node-1", "silent");
    const round = fixture.coordinator.round();
    const operation = await bootstrap();
    await round;
    expect(fixture.rows.operations.find(operation)).toMatchObject({ state: "running" });
    await fixture.settle();
    expect(fixture.rows.operations.find(operation)).toMatchObject({ state: "done" });
    expect(await fixture.worker().get("key")).toBeNull();
  });

  it("is refused while a node does not respond, and deletes nothing when it returns", async ({
    expect,
  }) => {
    await fixture.settle();
    const worker = fixture.worker();
    await worker.put("key", "1");
    fixture.down.add("node-2");
    await expect(bootstrap()).rejects.toThrow("node-2 does not respond");
    await fixture.settle();
    expect(await worker.put("key", "2")).toMatchObject({ kind: "written" });
    fixture.down.delete("node-2");
    await fixture.settle();
    expect((await fixture.worker().get("key"))?.valueBase64).toBe("2");
  });

  it("needs a node that was removed while it was down, and starts as soon as that is back", async ({
    expect,
  }) => {
    await withFour();
    fixture.down.add("node-1");
    await fixture.settle();
    fixture.coordinator.leave("node-1");
    await fixture.settle();
    await expect(bootstrap()).rejects.toThrow("node-1");
    fixture.down.delete("node-1");
    const operation = await bootstrap();
    await fixture.settle();
    expect(fixture.rows.operations.find(operation)).toMatchObject({ state: "done" });
  });

  it("keeps keys that are written after the request has returned", async ({ expect }) => {
    await fixture.settle();
    const worker = fixture.worker();
    await worker.put("before", "1");
    await bootstrap();
    const [written] = await Promise.all([worker.put("after", "1"), fixture.settle()]);
    expect(written).toMatchObject({ kind: "written", isCreated: true });
    const other = fixture.worker();
    expect((await other.get("after"))?.valueBase64).toBe("1");
    expect(await other.get("before")).toBeNull();
  });
});

describe("a ring that cannot be created", () => {
  it("logs the reason once, and is not retried until it is used", async ({ expect }) => {
    fixture.down.add("node-2");
    for (let round = 0; round < 3; round += 1) expect(await fixture.coordinator.round()).toBeNull();
    expect(fixture.rows.events(0, 10)).toMatchObject([{ kind: "waiting" }]);
  });
});

describe("a write that is retried within a minute", () => {
  it("is recognised even if the key was deleted and a sweep has run since", async ({ expect }) => {
    await fixture.settle();
    const worker = fixture.worker();
    const content = { valueBase64: "MQ==", contentType: "" };
    const op = { id: "caller", body: "b", nonce: "1" };
    const write = { key: "key", content, op, condition: { kind: "none" } } as const;
    await worker.send(write);
    await worker.put("key", null);
    fixture.aheadMs = 40_000;
    const { partition } = placeOf("key");
    const row = fixture.rows.partitions[partition];
    if (row !== undefined) fixture.rows.savePartition({ ...row, sweepsAtMs: [0] });
    for (let round = 0; round < 40; round += 1) await fixture.coordinator.round();
    // The tombstone is still needed, so another sweep follows.
    expect(fixture.rows.partitions[partition]?.sweepsAtMs).toEqual([expect.any(Number)]);
    expect(fixture.rows.partitions[partition]?.sweepsAtMs).not.toEqual([0]);
    await worker.send({ ...write, op: { ...op, nonce: "2" } });
    expect(await worker.get("key")).toBeNull();
  });
});

describe("the events", () => {
  it("show why a node is down", async ({ expect }) => {
    await fixture.settle();
    fixture.down.add("node-2");
    await fixture.settle();
    expect(fixture.rows.lastEvent()).toMatchObject({ kind: "election" });
    const down = fixture.rows.events(0, 100).find(({ kind }) => kind === "down");
    expect(down).toMatchObject({ node: "node-2", detail: "was suspect (redis: unreachable)" });
  });
});

describe("a ring of three", () => {
  it("distributes leaders evenly again after the coordinator lost its storage while a node was down", async ({
    expect,
  }) => {
    await fixture.settle();
    fixture.down.add("node-1");
    await fixture.settle();
    fixture.forgetRows();
    await fixture.settle();
    fixture.down.delete("node-1");
    await fixture.settle();
    const led = fixture.rows.metadata.assignment.filter(([leader]) => leader === "node-1");
    expect(led.length).toBeGreaterThan(80);
  });

  it("works again as soon as the second failed node returns", async ({ expect }) => {
    await fixture.settle();
    for (const node of ["node-1", "node-2"]) {
      fixture.down.add(node);
      await fixture.settle();
    }
    expect(fixture.coordinator.down()).toEqual(["node-1"]);
    fixture.down.delete("node-2");
    expect(await fixture.worker().put("key", "1")).toMatchObject({ kind: "written" });
  });
});

describe("a ring of four", () => {
  it("elects a leader for all keys that still have two nodes, after two nodes have failed", async ({
    expect,
  }) => {
    await withFour();
    for (const node of ["node-1", "node-2"]) {
      fixture.down.add(node);
      await fixture.settle();
    }
    const isUp = (node: string) => !fixture.down.has(node);
    const able = fixture.rows.partitions.filter(
      ({ current }) => current.members.filter(isUp).length >= 2,
    );
    expect(able.length).toBeGreaterThan(0);
    expect(able.filter(({ current }) => !isUp(current.leader))).toEqual([]);
  });
});
