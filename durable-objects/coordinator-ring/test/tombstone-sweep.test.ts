import { describe, it } from "vitest";
import type { RecordsRequest } from "../../../shared/protocols/coordinator-ring/node-interface.ts";
import { indexMember } from "../../../shared/protocols/coordinator-ring/partition.ts";
import { modelPort } from "../../../shared/protocols/coordinator-ring/test/model-port.ts";
import { NodeModel } from "../../../shared/protocols/coordinator-ring/test/node-model.ts";
import { newRow } from "../bootstrap.ts";
import { runRound } from "../maintenance-round.ts";
import { nextWakeupMs } from "../next-wakeup.ts";
import type { Ledger, PartitionRow, RoundDeps } from "../round-context.ts";
import { withSweepScheduled } from "../tombstone-sweep.ts";
import { memoryLedger } from "./memory-rows.ts";

const NODES = ["a", "b", "c"];
const PARTITIONS = 8;
const KEYS = 6;
const TIMES = { collectAfterMs: 21_000, deletedReportMs: 300_000 };
/** After a report, all tombstones are removed within this time. */
const REMOVED_MS = 2 * TIMES.deletedReportMs + TIMES.collectAfterMs;

let nowMs = 1_000_000;
/** How far the nodes' clocks are ahead of the coordinator's. */
let aheadMs = 0;
const models = new Map(NODES.map((node) => [node, new NodeModel(() => nowMs)]));
const modelOf = (node: string) => models.get(node) as NodeModel;

let calls = 0;
/** Runs after each call to a node. */
let afterCall = () => {};
const nodes = modelPort(async (node, happen) => {
  calls += 1;
  const reply = happen(modelOf(node));
  afterCall();
  return reply;
});

/** Partitions that contain only deleted keys, on all nodes. `ops` are the keys' remembered writes. */
function deletedEverywhere(ops = ""): PartitionRow[] {
  const current = { epoch: 1, leader: "a", holders: NODES, members: NODES };
  return Array.from({ length: PARTITIONS }, (_, partition) => {
    const records = Array.from({ length: KEYS }, (_, at) => ({
      key: { tenant: "t", key: `${partition}-${at}` },
      record: { ballot: { epoch: 1, counter: at + 1 }, value: null, ops, atMs: nowMs },
    }));
    for (const model of models.values()) {
      model.partitions.set(partition, { promised: 1, text: "", counter: KEYS, complete: 1 });
      model.accept({ partition, epoch: 1, expiresAtMs: nowMs, records });
    }
    const row = { ...newRow(partition, current), synced: NODES, syncedAtMs: nowMs };
    return withSweepScheduled(row, nowMs, TIMES);
  });
}

const KEY = { tenant: "t", key: "0-0" };
const WRITTEN = { version: "1-8-0", valueBase64: "", contentType: "" };

/** A copy of the record of `KEY`, from the leader. */
function copyOf(counter: number, value: typeof WRITTEN | null): RecordsRequest {
  const record = { ballot: { epoch: 1, counter }, value, ops: "", atMs: nowMs };
  return { partition: 0, epoch: 1, expiresAtMs: nowMs, records: [{ key: KEY, record }] };
}

/** How many records all nodes have together. */
const left = () =>
  [...models.values()]
    .flatMap(({ records }) => [...records.values()].flatMap((found) => [...found.values()]))
    .filter(({ ballot }) => ballot.epoch > 0).length;
const ALL = NODES.length * PARTITIONS * KEYS;

/** Short rounds, with time for only a few pages. */
async function runRounds(ledger: Ledger, rounds: number): Promise<void> {
  const sweeps = new Map();
  for (let round = 0; round < rounds; round += 1) {
    let probes = 8;
    const deps: RoundDeps = {
      nodes,
      ledger,
      clock: () => nowMs - aheadMs,
      newId: () => "id",
      ...TIMES,
      pageKeys: 2,
      sweeps,
      syncedOf: (row) => row.synced,
      isAlive: () => true,
      canDelete: () => true,
      hasTime: () => probes-- > 0,
      targetFor: ({ current }) => current,
    };
    await runRound(deps);
    nowMs += 1_000;
  }
}

describe("deleted keys", () => {
  it("are removed from all partitions, even if each round is short", async ({ expect }) => {
    const ledger = memoryLedger(deletedEverywhere());
    nowMs += REMOVED_MS;
    expect(left()).toBe(ALL);
    await runRounds(ledger, 40);
    expect(left()).toBe(0);
  });

  it("are not resurrected by a late copy, even if a node has missed the last deletion", async ({
    expect,
  }) => {
    const ledger = memoryLedger(deletedEverywhere());
    const late = copyOf(8, WRITTEN);
    for (const node of ["a", "c"]) modelOf(node).accept(copyOf(9, null));
    afterCall = () => {
      const isRemoved = modelOf("a").records.get(0)?.get(indexMember(KEY))?.ballot.epoch === 0;
      if (isRemoved) modelOf("b").accept(late);
    };
    for (let check = 0; check < 2; check += 1) {
      nowMs += REMOVED_MS;
      await runRounds(ledger, 40);
    }
    afterCall = () => {};
    expect(left()).toBe(0);
  });

  it("are not swept endlessly when the leader has lost a deletion", async ({ expect }) => {
    const ledger = memoryLedger(deletedEverywhere());
    modelOf("a").accept(copyOf(8, WRITTEN));
    modelOf("b").accept(copyOf(9, null));
    nowMs += REMOVED_MS;
    await runRounds(ledger, 40);
    calls = 0;
    await runRounds(ledger, 1);
    expect(calls).toBe(0);
    for (const { records } of models.values()) records.clear();
  });

  it("do not keep the coordinator awake while it cannot copy data", ({ expect }) => {
    const stuckSinceMs = nowMs - 80_000;
    const stuck = { nodes: [], sweepsAtMs: [nowMs - 1], stuckSinceMs, isUsed: false };
    expect(nextWakeupMs(stuck, nowMs)).toBe(8_000);
  });

  it("are not swept when no Worker has reported any, or all are removed", async ({ expect }) => {
    const rows = deletedEverywhere().map((row) => ({ ...row, sweepsAtMs: [] }));
    nowMs += REMOVED_MS;
    calls = 0;
    await runRounds(memoryLedger(rows), 1);
    expect(calls).toBe(0);
    const ledger = memoryLedger(rows.map((row) => withSweepScheduled(row, nowMs, TIMES)));
    nowMs += REMOVED_MS;
    await runRounds(ledger, 40);
    expect(left()).toBe(0);
    calls = 0;
    nowMs += 100 * REMOVED_MS;
    await runRounds(ledger, 1);
    expect(calls).toBe(0);
  });

  it("are removed by a later sweep if they were reported during a sweep", async ({ expect }) => {
    const rows = deletedEverywhere();
    nowMs += REMOVED_MS;
    const ledger = memoryLedger(rows.map((row) => withSweepScheduled(row, nowMs, TIMES)));
    await runRounds(ledger, 40);
    expect(left()).toBe(0);
    // The Worker reports no further deletions for a while.
    deletedEverywhere();
    nowMs += REMOVED_MS;
    await runRounds(ledger, 40);
    expect(left()).toBe(0);
  });

  it("are retained for a day if they were written with a fencing token, even on a node that had missed them", async ({
    expect,
  }) => {
    const ledger = memoryLedger(deletedEverywhere("jobs/l,,,9007199254740991,fenced,9;"));
    modelOf("b").records.clear();
    nowMs += 23 * 60 * 60_000;
    await runRounds(ledger, 40);
    expect(left()).toBe(ALL);
    nowMs += 2 * 60 * 60_000;
    await runRounds(ledger, 40);
    expect(left()).toBe(0);
  });

  it("are copied and removed when the clocks of the nodes are almost 10 s ahead", async ({
    expect,
  }) => {
    aheadMs = 9_900;
    const rows = deletedEverywhere().map((row) => ({
      ...row,
      current: { ...row.current, epoch: 2 },
      synced: [],
    }));
    const ledger = memoryLedger(rows);
    for (const node of ["b", "c"]) modelOf(node).records.clear();
    await runRounds(ledger, 40);
    expect(left()).toBe(ALL);
    nowMs += REMOVED_MS;
    await runRounds(ledger, 40);
    expect(left()).toBe(0);
  });
});
