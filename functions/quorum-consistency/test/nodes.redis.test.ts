import { afterEach, beforeAll, describe, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { inTime } from "../../../local/testing/faults/within-deadline.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { startTestNodes } from "../../../local/testing/stores/stores.ts";
import { useTestNodes } from "../../../local/testing/stores/use-test-stores.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import {
  COLLECTION_DELAY_MS,
  collectTombstones,
} from "../../../shared/protocols/quorum-consistency/collect-tombstones.ts";
import { STRIPES, stripeOf } from "../../../shared/protocols/quorum-consistency/node-interface.ts";
import { read } from "../../../shared/protocols/quorum-consistency/read.ts";
import { nodeKeys } from "../../../shared/protocols/quorum-consistency/redis/node-keys.ts";
import { replayHints } from "../../../shared/protocols/quorum-consistency/repair.ts";
import { Fixture, NODES } from "./fixture.ts";

const nodes = useTestNodes(NODES);
let fixture: Fixture;

beforeAll(async () => {
  fixture = new Fixture(nodes.databases, memorySql());
  await fixture.settle();
});
afterEach(async () => {
  nodes.faults.clear();
  await fixture.reached();
});

const reject = (...targets: readonly string[]) => {
  for (const target of targets) nodes.faults.add({ target, kind: "refuse" });
};

describe("while nodes fail", () => {
  it("an unavailable node delays no call, and receives the missed writes when it is back", async ({
    expect,
  }) => {
    await fixture.put("hinted", "1");
    reject("node-3");
    await fixture.put("hinted", "2");
    await fixture.put("created", "1");
    expect(await fixture.get("hinted")).toBe("2");
    nodes.faults.clear();
    await fixture.reached();
    expect(await fixture.held("hinted")).toEqual(["2", "2", "1"]);
    await fixture.settle();
    expect(await fixture.held("hinted")).toEqual(["2", "2", "2"]);
    expect(await fixture.held("created")).toEqual(["1", "1", "1"]);
  });

  it("a replay of hints that fails keeps the remaining hints", async ({ expect }) => {
    const keys = Array.from({ length: 6 }, (_, at) => `rest-${at}`);
    reject("node-3");
    for (const key of keys) await fixture.put(key, "1");
    nodes.faults.clear();
    await fixture.reached();
    nodes.faults.add({ target: "node-1", kind: "refuse", skip: 6 });
    await replayHints(fixture.quorum(), "node-3").catch(() => {});
    nodes.faults.clear();
    await fixture.reached();
    await fixture.settle();
    for (const key of keys) expect(await fixture.held(key)).toEqual(["1", "1", "1"]);
  });

  it("a replay of hints that runs out of time keeps the remaining hints", async ({ expect }) => {
    const keys = ["late-1", "late-2", "late-3"];
    reject("node-3");
    for (const key of keys) await fixture.put(key, "1");
    nodes.faults.clear();
    await fixture.reached();
    const replayed = await replayHints(fixture.quorum(), "node-3", 0);
    expect(replayed).toMatchObject({ moved: 1, isDone: false });
    await fixture.settle();
    for (const key of keys) expect(await fixture.held(key)).toEqual(["1", "1", "1"]);
  });

  it("a read that has to retry reports no repair if there was none", async ({ expect }) => {
    await fixture.put("again", "1");
    await fixture.settle();
    for (const target of ["node-2", "node-3"]) {
      nodes.faults.add({ target, kind: "refuse", count: 1 });
    }
    expect(await read(fixture.quorum(), "again")).toMatchObject({ acks: 2, repaired: 0 });
  });

  it("calls fail within the deadline while two nodes are unavailable, and succeed again without an operator", async ({
    expect,
  }) => {
    ignoreStalls();
    await fixture.put("few", "1");
    reject("node-2", "node-3");
    const put = inTime(1_250, fixture.put("few", "2", { deadlineMs: 1_000 }));
    await expect(put).rejects.toMatchObject({ reason: "too_few_nodes", outcome: "not_applied" });
    await expect(inTime(2_250, fixture.get("few"))).rejects.toMatchObject({
      reason: "too_few_nodes",
    });
    nodes.faults.clear();
    await fixture.reached();
    expect(await fixture.get("few")).toBe("1");
    expect((await fixture.put("few", "3")).kind).toBe("written");
  });

  it("a node that has lost its data gets its vote and its records back while writes continue", async ({
    expect,
  }) => {
    for (const lost of NODES) {
      await fixture.put("kept", `before ${lost}`);
      await fixture.emptyNode(lost);
      expect(await fixture.get("kept")).toBe(`before ${lost}`);
      const writes = Promise.all([1, 2, 3].map((at) => fixture.put(`during-${at}`, lost)));
      await fixture.settle();
      await writes;
      await fixture.settle();
      expect(await fixture.held("kept")).toEqual(NODES.map(() => `before ${lost}`));
    }
  });

  it("an abandoned promise blocks neither the repair of a record nor the removal of a tombstone", async ({
    expect,
  }) => {
    await fixture.put("abandoned", "1");
    await fixture.put("gone", "1");
    reject("node-3");
    await fixture.put("abandoned", "2");
    nodes.faults.clear();
    await fixture.reached();
    await fixture.put("gone", null);
    for (const key of ["abandoned", "gone"]) await fixture.promiseOnly("node-3", key);
    await fixture.settle();
    expect(await fixture.held("abandoned")).toEqual(["2", "2", "2"]);
    await collectTombstones(fixture.quorum(), -1_000);
    await collectTombstones(fixture.quorum(), -1_000);
    const [node] = fixture.quorum().voters;
    expect(await node?.ballots(["gone"])).toEqual([""]);
  });

  it("a write that is delayed beyond its expiry changes nothing", async ({ expect }) => {
    ignoreStalls();
    await fixture.put("late", "1");
    // Only the promises arrive in time, whichever two nodes give them.
    const quorum = fixture.quorum({ deadlineMs: 500 });
    for (const voter of quorum.voters) {
      const accept = voter.accept.bind(voter);
      voter.accept = (...request) => {
        nodes.faults.add({ target: voter.id, kind: "delay", delayMs: 900 });
        return accept(...request);
      };
    }
    const put = fixture.put("late", "2", { quorum });
    await expect(put).rejects.toMatchObject({ outcome: "unknown" });
    nodes.faults.clear();
    await sleep(1_500);
    expect(await fixture.held("late")).toEqual(["1", "1", "1"]);
  });
});

describe("the keeper", () => {
  it("schedules another round for a tombstone that is too recent to be removed", async ({
    expect,
  }) => {
    await fixture.put("young", "1");
    await fixture.put("young", null);
    fixture.keeper.deleted(0, Date.now());
    await fixture.settle();
    const { inMs, isBlocked } = await fixture.keeper.round();
    expect(isBlocked).toBe(false);
    expect(inMs).toBeGreaterThan(1_000);
    expect(inMs).toBeLessThanOrEqual(COLLECTION_DELAY_MS);
    expect((await collectTombstones(fixture.quorum())).nextInMs).toBeGreaterThan(1_000);
  });

  it("removes from every node the index entries that an earlier version has left", async ({
    expect,
  }) => {
    await fixture.put("replaced", "1");
    for (const id of NODES) {
      const { deleted, expiring } = nodeKeys("test", id);
      for (const of of [deleted, expiring]) {
        await fixture.run(id, ["ZADD", of(stripeOf("replaced")), 1, "replaced"]);
      }
    }
    await collectTombstones(fixture.quorum());
    for (const node of fixture.quorum().voters) {
      const { names, expired } = await node.deleted(2, 10);
      expect([...names, ...expired]).toEqual([]);
    }
    expect(await fixture.held("replaced")).toEqual(["1", "1", "1"]);
  });

  it("schedules another round for a deletion that is reported during a collection", async ({
    expect,
  }) => {
    await fixture.settle();
    fixture.keeper.deleted(0, Date.now());
    for (const target of NODES) nodes.faults.add({ target, kind: "delay", delayMs: 50 });
    const telling = setInterval(() => fixture.keeper.deleted(COLLECTION_DELAY_MS, Date.now()), 5);
    fixture.laterMs = 2 * COLLECTION_DELAY_MS;
    await fixture.keeper.round();
    clearInterval(telling);
    fixture.laterMs = 0;
    expect(fixture.rows.metadata.collectAtMs).not.toBeNull();
  });

  it("pauses while a node responds but accepts no records", async ({ expect }) => {
    await fixture.put("full", "1");
    await fixture.settle();
    reject("node-3");
    await fixture.put("full", "2");
    nodes.faults.clear();
    await fixture.reached();
    nodes.faults.add({ target: "node-3", kind: "refuse", skip: 4 });
    expect(await fixture.unhurriedRound()).toMatchObject({ isBlocked: true });
    expect(fixture.rows.metadata.awaited).toEqual([]);
    nodes.faults.clear();
    await fixture.reached();
    await fixture.settle();
    expect(await fixture.held("full")).toEqual(["2", "2", "2"]);
  });

  it.for([
    ["does not respond", { kind: "refuse" }],
    [
      "is a replica",
      { kind: "error", command: "del", status: 400, message: "READONLY You can't write" },
    ],
  ] as const)(
    "refuses to delete all keys while a node %s, also once it is back",
    async ([reason, fault], { expect }) => {
      await fixture.put("kept", "1");
      await fixture.settle();
      nodes.faults.add({ target: "node-3", ...fault });
      await expect(fixture.bootstrap()).rejects.toThrow(`node-3 ${reason}`);
      nodes.faults.clear();
      await fixture.reached();
      await fixture.settle();
      expect(await fixture.get("kept")).toBe("1");
    },
  );

  it("stops all writes as soon as it has agreed to delete all keys", async ({ expect }) => {
    ignoreStalls();
    await fixture.settle();
    const operation = await fixture.bootstrap();
    reject("node-3");
    await fixture.unhurriedRound();
    expect(fixture.keeper.operation(operation)?.detail).toContain("node-3 does not respond");
    const writing = fixture.write("late", "1", { deadlineMs: 1_000 });
    await expect(writing).rejects.toThrow("too_few_nodes: not_applied");
    nodes.faults.clear();
    await fixture.reached();
    expect(await fixture.bootstrap()).toBe(operation);
    await fixture.settle();
    expect(await fixture.put("new", "1")).toMatchObject({ kind: "written" });
  });

  it("cancels a stored request to delete all keys if two nodes still vote", async ({ expect }) => {
    await fixture.put("kept", "1");
    await fixture.settle();
    const waiting = {
      id: "waiting",
      kind: "bootstrap",
      node: "",
      moved: 0,
      total: STRIPES,
    } as const;
    fixture.rows.operations.save({ ...waiting, state: "running", detail: "" });
    await fixture.settle();
    expect(fixture.keeper.operation("waiting")).toMatchObject({ state: "failed" });
    expect(await fixture.get("kept")).toBe("1");
  });

  it("passes on the error of nodes that reject a write", async ({ expect }) => {
    await fixture.settle();
    const message = "ERR max requests limit exceeded. Limit: 1, Usage: 1.";
    for (const target of ["node-1", "node-2"])
      nodes.faults.add({ target, kind: "error", status: 400, message });
    await expect(fixture.put("key", "1")).rejects.toMatchObject({
      reason: "too_few_nodes",
      cause: { storeCode: "MAX_REQUESTS" },
    });
  });

  it("deletes all keys although no round is long enough for that", async ({ expect }) => {
    await fixture.put("far", "1");
    await fixture.settle();
    const operation = await fixture.bootstrap();
    for (let round = 0; round < 4; round += 1) {
      nodes.faults.add({ target: "node-1", kind: "refuse", skip: 50 });
      await fixture.unhurriedRound().catch(() => {});
      nodes.faults.clear();
      await fixture.reached();
    }
    expect(fixture.keeper.operation(operation)).toMatchObject({ state: "done", moved: STRIPES });
    await fixture.settle();
    expect(await fixture.get("far")).toBeNull();
  });

  it("restarts the deletion from the first key if a node still votes", async ({ expect }) => {
    await fixture.put("restored", "1");
    await fixture.settle();
    for (const node of fixture.quorum().voters.slice(1)) await node.resign();
    const almostDone = {
      id: "id",
      kind: "bootstrap",
      node: "",
      moved: STRIPES,
      total: STRIPES,
    } as const;
    fixture.rows.operations.save({ ...almostDone, state: "running", detail: "" });
    await fixture.settle();
    expect(await fixture.get("restored")).toBeNull();
  });

  it("resumes a recovery that an earlier round started", async ({ expect }) => {
    await fixture.put("kept", "1");
    await fixture.settle();
    await fixture.emptyNode("node-2");
    nodes.faults.add({ target: "node-3", kind: "refuse", skip: 20 });
    await expect(fixture.unhurriedRound()).rejects.toThrow();
    const { recovery } = fixture.rows.metadata;
    expect(recovery).toMatchObject({ lost: "node-2", settled: expect.any(Number) });
    expect(recovery?.settled).toBeGreaterThan(0);
    nodes.faults.clear();
    await fixture.reached();
    await fixture.settle();
    const standings = await Promise.all(fixture.quorum().voters.map((node) => node.standing()));
    expect(standings).toEqual(NODES.map(() => ({ kind: "voting", epoch: recovery?.epoch })));
    expect(await fixture.held("kept")).toEqual(["1", "1", "1"]);
  });
});

describe("a Worker with an old configuration", () => {
  it("gets no vote from a database that was replaced under the same id", async ({ expect }) => {
    const sql = memorySql();
    const four = await startTestNodes([...NODES, "new"]);
    const before = new Fixture(four.databases, sql);
    await before.settle();
    await before.put("k", "1");
    const moved = four.databases.get("new") ?? { url: "", token: "" };
    const after = new Fixture(new Map([...four.databases, ["node-3", moved]]), sql);
    await after.settle();
    expect(await after.held("k")).toEqual(["1", "1", "1"]);
    await before.put("k", "2");
    expect(await after.get("k")).toBe("2");
    four.faults.add({ target: "node-2", kind: "refuse" });
    await expect(before.write("k", "3", { deadlineMs: 1_000 })).rejects.toThrow("not_applied");
    await after.put("k", "4");
    await expect(before.write("k", "5", { deadlineMs: 1_000 })).rejects.toThrow("not_applied");
    four.faults.clear();
    await before.reached();
    expect(await before.get("k")).toBe("4");
    await four.stop();
  });
});

describe("a key with many concurrent writers", () => {
  it("applies each of 32 concurrent writes once", async ({ expect }) => {
    const callers = Array.from({ length: 32 }, (_, at) => at);
    const written = await Promise.all(
      callers.map((at) => fixture.write("hot", String(at), { deadlineMs: 150_000 })),
    );
    const versions = written.map(({ result }) => (result.kind === "written" ? result.version : ""));
    expect(new Set(versions).size).toBe(callers.length);
    const created = written.filter(({ result }) => result.kind === "written" && result.isCreated);
    expect(created).toHaveLength(1);
  });
});
