import { describe, it } from "vitest";
import { memorySql } from "../../local/testing/stores/memory-sql.ts";
import { readRows, type Sql } from "../sql.ts";
import { newRow } from "./bootstrap.ts";
import { INITIAL_LIVENESS } from "./failure-detector.ts";
import { RingRows } from "./ring-rows.ts";

describe("the row of a node", () => {
  it("is stored when its state changes, not at each probe", ({ expect }) => {
    const sql = memorySql();
    let writes = 0;
    const counting: Sql = {
      exec: (query, ...values) => {
        if (query.startsWith("INSERT")) writes += 1;
        return sql.exec(query, ...values);
      },
    };
    const rows = new RingRows(counting);
    for (let second = 1; second <= 60; second += 1) {
      const probed = { lastProbeAt: second * 1_000, probeMs: second % 7 };
      rows.saveNode("a", { ...INITIAL_LIVENESS, identity: "one", ...probed });
    }
    expect(writes).toBe(1);
    expect(rows.node("a")).toMatchObject({ lastProbeAt: 60_000 });
    rows.saveNode("a", { ...rows.node("a"), state: "down" });
    expect(new RingRows(sql).node("a")).toMatchObject({ state: "down", identity: "one" });
  });
});

describe("the row of a partition that an older version has stored", () => {
  it("loads with a sweep due, and without the cursor of an unfinished sweep", ({ expect }) => {
    const stored = `{"partition":0,"current":{"epoch":7,"leader":"a","holders":["a","b","c"],"members":["a","b","c"]},"synced":["a","b","c"],"syncedAtMs":5,"missed":[],"hasMoved":true,"isFenced":false,"sweptAtMs":4,"emptied":[],"pass":{"after":"t k","others":["b","c"],"isSweep":true},"leftovers":[]}`;
    const sql = memorySql();
    new RingRows(sql);
    sql.exec("INSERT INTO partitions VALUES (0, ?)", stored);
    expect(new RingRows(sql).partitions).toMatchObject([
      { current: { epoch: 7 }, synced: ["a", "b", "c"], pass: null, sweepsAtMs: [0] },
    ]);
  });

  it("is swept again when the older version has run after this one", ({ expect }) => {
    const sql = memorySql();
    const current = { epoch: 7, leader: "a", holders: ["a", "b", "c"], members: ["a", "b", "c"] };
    new RingRows(sql).savePartition({ ...newRow(0, current), sweepsAtMs: [] });
    expect(new RingRows(sql).partitions[0]?.sweepsAtMs).toEqual([]);
    const [{ row }] = readRows<{ row: string }>(sql, "SELECT row FROM partitions") as [
      { row: string },
    ];
    // The older version sweeps a partition ten minutes after this time.
    expect(JSON.parse(row)).toMatchObject({ sweptAtMs: 0 });
    const later = JSON.stringify({ ...JSON.parse(row), sweptAtMs: 1_000 });
    sql.exec("UPDATE partitions SET row = ?", later);
    expect(new RingRows(sql).partitions[0]?.sweepsAtMs).toEqual([0]);
  });
});
