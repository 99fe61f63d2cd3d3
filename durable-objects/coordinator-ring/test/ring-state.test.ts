import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { newRow } from "../bootstrap.ts";
import { RingRows } from "../ring-rows.ts";
import { buildPartitionViews } from "../ring-state.ts";
import type { PartitionRow } from "../round-context.ts";

const NODES = ["a", "b", "c"];
const CURRENT = { epoch: 7, leader: "a", holders: NODES, members: NODES };

/** The operator's view, after `change`, of a partition that node `a` leads and that is complete on all nodes. */
function viewWith(change: Partial<PartitionRow>, down: readonly string[] = []) {
  const rows = new RingRows(memorySql());
  rows.savePartition({ ...newRow(0, CURRENT), synced: NODES, syncedAtMs: 5, ...change });
  for (const node of down) {
    rows.saveNode(node, { ...rows.node(node), state: "down", sinceMs: 6 });
  }
  return buildPartitionViews(rows).partitions[0];
}

describe("the view of a partition", () => {
  it("names the leader while it is available", ({ expect }) => {
    expect(viewWith({})).toEqual({ leader: "a", state: "ok" });
    expect(viewWith({}, ["b"])).toEqual({ leader: "a", state: "degraded" });
    expect(viewWith({ synced: ["a", "b"] })).toEqual({ leader: "a", state: "degraded" });
    expect(viewWith({}, ["b", "c"])).toEqual({ leader: "a", state: "too_few_replicas" });
  });

  it("has no leader while the next one is elected", ({ expect }) => {
    const leaderless = { leader: null, state: "no_leader" };
    expect(viewWith({}, ["a"])).toEqual(leaderless);
    expect(viewWith({ emptied: ["a"] })).toEqual(leaderless);
    expect(viewWith({ isFenced: true })).toEqual(leaderless);
  });

  it("is lost when two nodes have lost its data", ({ expect }) => {
    expect(viewWith({ emptied: ["b", "c"] })).toEqual({ leader: null, state: "lost" });
  });
});
