import { describe, it } from "vitest";
import { memorySql } from "../local/testing/stores/memory-sql.ts";
import { OperationTable } from "./admin-operations-table.ts";

const operation = (id: string, state: "running" | "done") => ({ id, state, detail: id });

/** The table schemas of released versions, which existing deployments still have. */
const STORED = [
  {
    object: "the ring coordinator",
    columns: { order: "sequence", json: "row" },
    schema: "sequence INTEGER PRIMARY KEY, id TEXT UNIQUE NOT NULL, row TEXT NOT NULL",
  },
  {
    object: "the quorum keeper",
    columns: { order: "seq", json: "json" },
    schema: "seq INTEGER PRIMARY KEY AUTOINCREMENT, id TEXT NOT NULL UNIQUE, json TEXT NOT NULL",
  },
];

describe("OperationTable", () => {
  it.for(STORED)("opens an existing table of $object", ({ columns, schema }, { expect }) => {
    const sql = memorySql();
    sql.exec(`CREATE TABLE operations (${schema})`);
    const insert = `INSERT INTO operations (id, ${columns.json}) VALUES (?, ?)`;
    for (const id of ["a", "b"]) sql.exec(insert, id, JSON.stringify(operation(id, "running")));
    const operations = new OperationTable(sql, columns);
    operations.save(operation("a", "done"));
    operations.save(operation("c", "running"));
    expect(operations.find("a")).toEqual(operation("a", "done"));
    expect(operations.running().map(({ id }) => id)).toEqual(["b", "c"]);
    expect(operations.last()).toEqual(operation("c", "running"));
  });

  it("retains the latest 100 operations", ({ expect }) => {
    const operations = new OperationTable(memorySql(), { order: "seq", json: "json" });
    for (let at = 0; at <= 100; at += 1) operations.save(operation(`${at}`, "running"));
    expect(operations.find("0")).toBeNull();
    expect(operations.running()).toHaveLength(100);
  });
});
