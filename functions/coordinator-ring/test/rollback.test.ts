import { beforeEach, describe, it, vi } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import type { Sql } from "../../../durable-objects/sql.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { assert } from "../../../shared/kernel/assert.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { LINEAGE_LENGTH_MAX } from "../../../shared/protocols/coordinator-ring/lineage.ts";
import { indexMember } from "../../../shared/protocols/coordinator-ring/partition.ts";
import { NodeModel } from "../../../shared/protocols/coordinator-ring/test/node-model.ts";
import { explainRingFault } from "../http/problems.ts";
import { placeOf } from "./fixture.ts";
import { InMemoryRing, NODES } from "./in-memory-ring.ts";

const KEY = "balance";
const AT = placeOf(KEY);
const MINUTE_MS = 60_000;

let sql: Sql;
let ring: InMemoryRing;
let leader: string;
let followers: readonly [string, string];

const modelOf = (node: string) => ring.models.get(node) as NodeModel;
const recordOn = (node: string) =>
  modelOf(node).records.get(AT.partition)?.get(indexMember(AT.key));
const epoch = () => Number(ring.coordinator.texts()[AT.partition]?.split(" ")[0]);
const rollbackEvents = () =>
  new RingRows(sql).events(0, 1_000).filter(({ kind }) => kind === "rollback");

beforeEach(async () => {
  sql = memorySql();
  ring = new InMemoryRing(sql);
  await ring.put(KEY, "100");
  await ring.advanceTime(MINUTE_MS);
  leader = ring.leaderOf(KEY);
  const [first = "", second = ""] = NODES.filter((node) => node !== leader);
  followers = [first, second];
});

/** Returns a function that takes the node back to its present state. */
function saveState({ partitions, records }: NodeModel): () => void {
  const saved = structuredClone({ partitions, records });
  return () => {
    records.clear();
    for (const [partition, state] of saved.partitions) partitions.set(partition, state);
    for (const [partition, found] of saved.records) records.set(partition, found);
  };
}

/** The leader loses the writes that it receives during `work`. */
async function undoOnLeader(work: () => Promise<unknown>): Promise<void> {
  const undo = saveState(modelOf(leader));
  await work();
  undo();
  ring.nowMs += 1_000;
}

/** The leader orders writes that reach no follower. */
function orderOnLeader(count: number): void {
  for (let at = 0; at < count; at += 1) {
    ring.nowMs += 2_000;
    modelOf(leader).write({
      ...AT,
      epoch: epoch(),
      expiresAtMs: ring.nowMs,
      op: { id: `unreplicated${at}`, body: "", nonce: "" },
      condition: { kind: "none" },
      content: { valueBase64: "unreplicated", contentType: "" },
    });
  }
}

describe("a leader that has lost a write which both followers hold", () => {
  it.for([
    ["a new value", "70"],
    ["a deletion", null],
  ] as const)("does not hide %s, and gets it back", async ([, text], { expect }) => {
    await undoOnLeader(() => ring.put(KEY, text));
    expect(await ring.get(KEY)).toBe(text ?? undefined);
    await ring.advanceTime(MINUTE_MS);
    expect(ring.isAlike(KEY)).toBe(true);
    expect(await ring.get(KEY)).toBe(text ?? undefined);
    expect(rollbackEvents()).toMatchObject([{ node: leader, partition: AT.partition }]);
  });

  it("also gets back the keys that nobody has read", async ({ expect }) => {
    const keys = Array.from({ length: 12 }, (_, at) => `other-${at}`);
    await undoOnLeader(async () => {
      for (const key of [KEY, ...keys]) await ring.put(key, "70");
    });
    expect(keys.filter((key) => ring.isAlike(key))).toEqual([]);
    await ring.get(KEY);
    await ring.advanceTime(MINUTE_MS);
    expect(keys.filter((key) => ring.isAlike(key))).toEqual(keys);
    for (const key of keys) expect(await ring.get(key)).toBe("70");
  });

  it("does not lose a later write", async ({ expect }) => {
    await undoOnLeader(async () => {
      for (const text of ["90", "80", "70"]) await ring.put(KEY, text);
    });
    await ring.put(KEY, "40");
    ring.down.add(leader);
    expect(await ring.get(KEY)).toBe("40");
  });

  it("cannot overwrite it, however many writes it orders on its own", async ({ expect }) => {
    await undoOnLeader(() => ring.put(KEY, "70"));
    orderOnLeader(LINEAGE_LENGTH_MAX + 1);
    expect(recordOn(leader)?.lineage?.counters).toHaveLength(LINEAGE_LENGTH_MAX);
    expect(await ring.get(KEY)).toBe("70");
    await ring.advanceTime(MINUTE_MS);
    expect(recordOn(leader)?.value?.valueBase64).toBe("70");
  });

  it("cannot overwrite it through an election, which waits for both followers", async ({
    expect,
  }) => {
    await undoOnLeader(() => ring.put(KEY, "70"));
    orderOnLeader(1);
    const before = epoch();
    ring.down.add(followers[0]);
    await expect(ring.get(KEY)).rejects.toMatchObject({ storeCode: "TOO_FEW_REPLICAS" });
    expect(epoch()).toBeGreaterThan(before);
    ring.down.clear();
    expect(await ring.get(KEY)).toBe("70");
  });

  it("is detected by a copy, without any call to the key", async ({ expect }) => {
    await undoOnLeader(() => ring.put(KEY, "70"));
    ring.coordinator.reported(AT.partition, followers[0], "behind");
    await ring.probe();
    await ring.advanceTime(MINUTE_MS);
    expect(recordOn(leader)?.value?.valueBase64).toBe("70");
  });
});

describe("a new leader that loses a write it has just recovered, before the copy ends", () => {
  /** Both followers hold 70, and the leader goes back to 100 just before it is told that it has every write. */
  async function loseRecoveredWrite(down: readonly string[]): Promise<void> {
    await undoOnLeader(() => ring.put(KEY, "70"));
    const model = modelOf(leader);
    const { settle, complete } = NodeModel.prototype;
    let undo = () => {};
    vi.spyOn(model, "settle").mockImplementationOnce((request) => {
      undo = saveState(model);
      return settle.call(model, request);
    });
    const recovered = new Promise((resolve) => {
      const spy = vi.spyOn(model, "complete").mockImplementation((requests) => {
        if (requests.some(({ partition }) => partition === AT.partition)) {
          resolve(recordOn(leader)?.value?.valueBase64);
          undo();
          spy.mockRestore();
        }
        return complete.call(model, requests);
      });
    });
    for (const node of down) ring.down.add(node);
    ring.coordinator.reported(AT.partition, leader, "rollback", { epoch: epoch() });
    await ring.probe();
    await ring.advanceTime(10_000);
    assert(ring.leaderOf(KEY) === leader, "the same node is elected");
    assert((await recovered) === "70", "the copy recovers the write");
    assert(recordOn(leader)?.value?.valueBase64 === "100", "the leader loses it again");
    ring.down.clear();
  }

  it("is detected if both followers took part in the copy", async ({ expect }) => {
    await loseRecoveredWrite([]);
    expect(await ring.get(KEY)).toBe("70");
  });

  // The exception to the guarantee in README.md.
  it("is not detected by a follower that was down during the copy", async ({ expect }) => {
    await loseRecoveredWrite([followers[0]]);
    expect(followers.map((node) => recordOn(node)?.value?.valueBase64)).toEqual(["70", "70"]);
    ring.down.add(followers[1]);
    expect(await ring.get(KEY)).toBe("100");
    const version = recordOn(leader)?.value?.version ?? "";
    await ring.replace(KEY, version, "99");
    ring.down.clear();
    await ring.probe();
    await ring.advanceTime(MINUTE_MS);
    expect(await ring.get(KEY)).toBe("99");
  });
});

describe("a leader that has lost nothing", () => {
  it("accepts writes again after a long outage of both followers", async ({ expect }) => {
    orderOnLeader(LINEAGE_LENGTH_MAX);
    await ring.put(KEY, "70");
    expect(await ring.get(KEY)).toBe("70");
    expect(recordOn(leader)?.lineage?.counters).toHaveLength(2);
    expect(rollbackEvents()).toEqual([]);
  });

  it("is not blamed for a tombstone that only the followers still have", async ({ expect }) => {
    await ring.put(KEY, null);
    const records = [{ key: AT.key, record: recordOn(leader) ?? expect.unreachable() }];
    modelOf(leader).collect({ ...AT, epoch: epoch(), expiresAtMs: ring.nowMs, records });
    expect(recordOn(leader)?.ballot.epoch).toBe(0);
    expect(await ring.get(KEY)).toBeUndefined();
    await ring.put(KEY, "70");
    expect(rollbackEvents()).toEqual([]);
  });

  it.for([0, 1] as const)(
    "accepts a write to a deleted key after follower %i has failed during the sweep",
    async (at, { expect }) => {
      await ring.put(KEY, null);
      vi.spyOn(modelOf(followers[at]), "collect").mockImplementation(() => {
        ring.down.add(followers[at]);
        throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
      });
      await ring.advanceTime(20 * MINUTE_MS);
      expect([...ring.down]).toEqual([followers[at]]);
      // In Redis, whatever a removed record leaves behind has expired by now.
      for (const node of NODES) {
        if (recordOn(node)?.ballot.epoch === 0) modelOf(node).records.delete(AT.partition);
      }
      await ring.put(KEY, "70");
      expect(await ring.get(KEY)).toBe("70");
      expect(rollbackEvents()).toEqual([]);
    },
  );
});

describe("a ring whose database was emptied for a restore", () => {
  it("tells every caller to recover it, and then serves the backup", async ({ expect }) => {
    const backups = NODES.map((node) => {
      const { partitions, records, nodeIdentity } = modelOf(node);
      return structuredClone({ partitions, records, nodeIdentity });
    });
    for (const node of NODES) modelOf(node).empty();
    await expect(ring.get(KEY)).rejects.toThrow();
    const details = async () => {
      const errors = [
        await ring.get(KEY).catch(explainRingFault),
        await ring.put(KEY, "1").catch(explainRingFault),
      ];
      return errors.map((error) => JSON.stringify(error));
    };
    const namesRecover = expect.stringMatching(
      /too_few_replicas.*POST \/coordinator-ring\/recover|POST \/coordinator-ring\/recover.*too_few_replicas/,
    );
    expect(await details()).toEqual([namesRecover, namesRecover]);
    for (const [at, node] of NODES.entries()) Object.assign(modelOf(node), backups[at]);
    expect(await details()).toEqual([namesRecover, namesRecover]);
    expect(await ring.coordinator.recover()).toMatchObject({ lost: 0 });
    await ring.probe();
    expect(await ring.get(KEY)).toBe("100");
  });
});
