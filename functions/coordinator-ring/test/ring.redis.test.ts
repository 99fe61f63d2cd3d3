import { beforeAll, describe, it } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { NODES, placeOf, RingFixture, type RingWorker } from "./fixture.ts";

const redis = useDirectRedis();
let fixture: RingFixture;
let worker: RingWorker;

beforeAll(async () => {
  fixture = new RingFixture(redis, () => new RingRows(memorySql()));
  await fixture.settle();
  worker = fixture.worker();
});

const KEYS = Array.from({ length: 40 }, (_, i) => `key-${i}`);
const leaderOf = (key: string) =>
  fixture.rows.partitions[placeOf(key).partition]?.current.leader ?? "";
/** A key that this node leads. */
const ledBy = (node: string, prefix: string) => {
  for (let i = 0; ; i += 1) if (leaderOf(`${prefix}-${i}`) === node) return `${prefix}-${i}`;
};

/** Deletes all data of the node. */
async function emptyNode(node: string): Promise<void> {
  const { identity } = fixture.keysOf(node);
  const prefix = identity.slice(0, identity.indexOf(`:${node}:`) + node.length + 2);
  let cursor = "0";
  do {
    const reply = await redis.command(["SCAN", cursor, "MATCH", `${prefix}*`, "COUNT", 1_000]);
    const [next, keys] = reply as [string, string[]];
    if (keys.length > 0) await redis.command(["DEL", ...keys]);
    cursor = next;
  } while (cursor !== "0");
}

async function fill(text: string): Promise<void> {
  for (const key of KEYS) await worker.put(key, `${text} ${key}`);
}

async function wrongAfter(text: string): Promise<readonly string[]> {
  const found = await Promise.all(KEYS.map((key) => worker.get(key)));
  return KEYS.filter((key, at) => found[at]?.valueBase64 !== `${text} ${key}`);
}

describe("a write whose response from the leader is lost", () => {
  it("is confirmed by the next attempt, although that leader is now avoided", async ({
    expect,
  }) => {
    const unlucky = fixture.worker();
    let isLost = false;
    unlucky.wrap = (nodes) => ({
      ...nodes,
      async write(node, request) {
        const reply = await nodes.write(node, request);
        if (isLost) return reply;
        isLost = true;
        throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
      },
    });
    await worker.put("unheard", "before");
    expect(await unlucky.put("unheard", "after")).toMatchObject({ kind: "written" });
    // The lost call, its retry, a read, and the copies.
    expect(unlucky.traffic.spent().trips).toBeLessThanOrEqual(5);
    expect((await worker.get("unheard"))?.valueBase64).toBe("after");
  });
});

describe("a delayed write", () => {
  it("is rejected by the old leader and all other nodes, for existing and new keys", async ({
    expect,
  }) => {
    const [touched, untouched] = [ledBy("node-1", "touched"), ledBy("node-1", "untouched")];
    const late = fixture.worker();
    // Its messages reach the old leader after a new one has been elected.
    const held: (() => Promise<unknown>)[] = [];
    late.wrap = (nodes) => ({
      ...nodes,
      write: (node, request) => {
        held.push(() => nodes.write(node, request));
        return new Promise(() => {});
      },
    });
    await worker.put(touched, "before");
    for (const key of [touched, untouched]) late.put(key, "late").catch(() => {});
    await Promise.resolve();
    fixture.down.add("node-1");
    await fixture.settle();
    expect(leaderOf(touched)).not.toBe("node-1");
    await worker.put(touched, "after");
    fixture.down.delete("node-1");
    await fixture.settle();
    expect(held).toHaveLength(2);
    for (const arrive of held) expect(await arrive()).toMatchObject({ kind: "stale" });
    expect((await worker.get(touched))?.valueBase64).toBe("after");
    expect(await worker.get(untouched)).toBeNull();
  });

  it("changes nothing after its expiry, even if the leader is still the same", async ({
    expect,
  }) => {
    const late = fixture.worker();
    const held: (() => Promise<unknown>)[] = [];
    late.wrap = (nodes) => ({
      ...nodes,
      write: (node, request) => {
        held.push(() => nodes.write(node, { ...request, expiresAtMs: Date.now() - 1 }));
        return new Promise(() => {});
      },
    });
    late.put("expired", "late").catch(() => {});
    await Promise.resolve();
    await new Promise((resolve) => setImmediate(resolve));
    expect(held).toHaveLength(1);
    for (const arrive of held) expect(await arrive()).toMatchObject({ kind: "expired" });
    expect(await worker.get("expired")).toBeNull();
  });
});

describe("the ring", () => {
  it("works without any single node, and readmits it with or without its data", async ({
    expect,
  }) => {
    await fill("first");
    for (const node of ["node-2", "node-3"]) {
      fixture.down.add(node);
      await fixture.settle();
      expect(await wrongAfter("first")).toEqual([]);
      await fill("first");
      if (node === "node-3") await emptyNode(node);
      fixture.down.delete(node);
      await fixture.settle();
    }
    // node-3 has its data again, so another node may stop.
    const leaders = new Set(KEYS.map(leaderOf));
    expect(leaders.size).toBeGreaterThan(1);
    fixture.down.add("node-1");
    await fixture.settle();
    expect(await wrongAfter("first")).toEqual([]);
    fixture.down.delete("node-1");
    await fixture.settle();
  });

  it("repairs a node whose clock is almost 10 s ahead of the coordinator's", async ({ expect }) => {
    const other = new RingFixture(redis, () => new RingRows(memorySql()));
    other.aheadMs = -9_900;
    await other.settle();
    other.down.add("node-2");
    await other.settle();
    await other.worker().put("missed", "1");
    other.down.delete("node-2");
    await other.settle();
    expect(other.coordinator.state().copying).toBe(0);
  });

  it("moves data to a node that joins, and off a node that leaves", async ({ expect }) => {
    await fill("moved");
    expect(fixture.coordinator.leave("node-1")).toMatchObject({ code: "would_lose_quorum" });
    expect(await fixture.coordinator.join("other")).toMatchObject({ code: "unknown_node" });
    expect(await fixture.coordinator.join("node-1")).toMatchObject({ code: "already_member" });
    expect(await fixture.coordinator.join("node-4")).toMatchObject({ kind: "begun" });
    expect(fixture.coordinator.leave("node-1")).toMatchObject({ code: "operation_running" });
    await fixture.settle();
    expect(fixture.rows.operations.last()).toMatchObject({ state: "done", moved: 192, total: 192 });
    expect(await wrongAfter("moved")).toEqual([]);
    expect(fixture.coordinator.leave("node-1")).toMatchObject({ kind: "begun" });
    await fixture.settle();
    expect(fixture.coordinator.state().nodes.map(({ id }) => id)).toEqual([
      "node-2",
      "node-3",
      "node-4",
    ]);
    await emptyNode("node-1");
    expect(await wrongAfter("moved")).toEqual([]);
  });

  it("continues after the coordinator has lost its storage", async ({ expect }) => {
    await fill("kept");
    // Leaders may still change, because nodes that were down lead again.
    const membersOf = () =>
      fixture.rows.partitions.map(({ current }) => current.members.toSorted());
    const before = membersOf();
    fixture.forgetRows();
    await fixture.settle();
    expect(membersOf()).toEqual(before);
    expect(fixture.rows.events(0, 1)).toMatchObject([{ kind: "recovered" }]);
    expect(await wrongAfter("kept")).toEqual([]);
    await fill("again");
    expect(await wrongAfter("again")).toEqual([]);
  });

  it("rejects calls after two nodes have lost their data, until an operator deletes all keys", async ({
    expect,
  }) => {
    await emptyNode("node-2");
    await emptyNode("node-3");
    await fixture.settle();
    await expect(worker.send(writeOf("x"), 600)).rejects.toMatchObject({ outcome: "not_applied" });
    await fixture.coordinator.bootstrap();
    await fixture.settle();
    expect(fixture.rows.operations.last()).toMatchObject({ state: "done" });
    const fresh = fixture.worker();
    expect(await fresh.get("key-1")).toBeNull();
    expect(await fresh.put("key-1", "new")).toMatchObject({ kind: "written", isCreated: true });
    expect(fixture.coordinator.state().nodes.map(({ id }) => id)).toEqual(NODES.slice(0, 3));
  });
});

function writeOf(key: string) {
  const content = { valueBase64: "", contentType: "" };
  const op = { id: `lost-${key}`, body: "", nonce: "" };
  return { key, content, op, condition: { kind: "none" } } as const;
}
