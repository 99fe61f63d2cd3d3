import { describe, it } from "vitest";
import { memorySql } from "../../local/testing/stores/memory-sql.ts";
import {
  ENDED_LEASE_RETENTION_MS,
  LOCKS_MAX,
  REQUEST_DEDUP_WINDOW_MS,
  REQUESTS_MAX,
  RESOURCES_MAX,
} from "../../shared/protocols/distributed-lock/limits.ts";
import { readRows } from "../sql.ts";
import type { Lease } from "./lease.ts";
import { LockRows } from "./lock-rows.ts";

describe("a space at its limit of finished requests", () => {
  it("accepts requests without an ID, and other requests after pruning", ({ expect }) => {
    const sql = memorySql();
    new LockRows(sql, () => "object");
    sql.exec("INSERT INTO requests VALUES ('a', 'ann', 'r1', 1000)");
    // A million rows take seconds to write.
    const counted = `SELECT ${REQUESTS_MAX} AS count`;
    const exec: typeof sql.exec = (query, ...bindings) =>
      sql.exec(query.endsWith("FROM requests") ? counted : query, ...bindings);
    const rows = new LockRows({ exec }, () => "object");
    const checkCapacity = (isRemembered: boolean, nowMs: number) =>
      rows.checkCapacity({ lock: "a", isRemembered }, nowMs);
    expect(checkCapacity(true, 2_000)).toBe("too_many_finished_requests");
    expect(checkCapacity(false, 2_000)).toBeNull();
    expect(checkCapacity(true, 2_000 + REQUEST_DEDUP_WINDOW_MS)).toBeNull();
  });
});

describe("a space at its limit of locks", () => {
  it("accepts another lock after pruning an old one", ({ expect }) => {
    const sql = memorySql();
    new LockRows(sql, () => "object");
    sql.exec(
      `INSERT INTO leases VALUES ('a', 1000, '{"lease":"object.7.x","fence":7,"owner":"ann","request":"r1","isRemembered":true,"endsAtMs":1000}')`,
    );
    // A hundred thousand rows take a second to write.
    const exec: typeof sql.exec = (query, ...bindings) =>
      sql.exec(query.endsWith("FROM leases") ? `SELECT ${LOCKS_MAX} AS count` : query, ...bindings);
    const rows = new LockRows({ exec }, () => "object");
    const checkCapacity = (lock: string, nowMs: number) =>
      rows.checkCapacity({ lock, isRemembered: false }, nowMs);
    expect(checkCapacity("b", 2_000)).toBe("too_many_locks");
    expect(checkCapacity("a", 2_000)).toBeNull();
    expect(checkCapacity("b", 2_000 + ENDED_LEASE_RETENTION_MS)).toBeNull();
    expect(rows.lease("a")).toBeNull();
    const request = { lock: "a", owner: "ann", request: "r1" };
    expect(rows.isFinished(request, 3_000 + ENDED_LEASE_RETENTION_MS)).toBe(true);
  });
});

describe("a space at its limit of resources", () => {
  it("evicts resources that no current holder can have used, and rejects their old tokens", ({
    expect,
  }) => {
    const sql = memorySql();
    new LockRows(sql, () => "object");
    sql.exec("UPDATE server SET fence = 9000");
    sql.exec("INSERT INTO resources VALUES ('old', 5), ('older', 3), ('used', 7)");
    sql.exec(`INSERT INTO leases VALUES ('a', 60000, '{"lease":"object.7.x","fence":7}')`);
    const exec: typeof sql.exec = (query, ...bindings) =>
      sql.exec(
        query.endsWith("FROM resources") ? `SELECT ${RESOURCES_MAX} AS count` : query,
        ...bindings,
      );
    const rows = new LockRows({ exec }, () => "object");
    const check = (resource: string, fence: number) => rows.check(resource, fence, 1_000);
    expect(check("new", 7)).toEqual({ kind: "accepted", highest: 7 });
    expect(check("old", 4)).toEqual({ kind: "stale_fence", highest: 5 });
    expect(check("used", 6)).toEqual({ kind: "stale_fence", highest: 7 });
    expect(check("one more", 8)).toEqual({ kind: "too_many_resources" });
  });
});

/** The rows of an earlier version that did not store queue positions. */
const ROWS_WITHOUT_PLACES = `
  CREATE TABLE server (
    one INTEGER PRIMARY KEY CHECK (one = 1), object TEXT NOT NULL, fence INTEGER, waitsUntilMs INTEGER NOT NULL
  );
  CREATE TABLE leases (lock TEXT PRIMARY KEY, endsAtMs INTEGER NOT NULL, json TEXT NOT NULL) WITHOUT ROWID;
  CREATE INDEX leases_by_end ON leases (endsAtMs);
  CREATE TABLE requests (
    lock TEXT NOT NULL, owner TEXT NOT NULL, request TEXT NOT NULL, endedAtMs INTEGER NOT NULL,
    PRIMARY KEY (lock, owner, request)
  ) WITHOUT ROWID;
  CREATE TABLE resources (name TEXT PRIMARY KEY, highest INTEGER NOT NULL) WITHOUT ROWID;
  INSERT INTO server VALUES (1, 'old', 1007, 5000);
  INSERT INTO leases VALUES ('a', 9000, '{"lease":"old.7.x","fence":7}');
  INSERT INTO requests VALUES ('a', 'ann', 'r1', 4000);
  INSERT INTO resources VALUES ('disk', 7);
`;

describe("the rows of an earlier version", () => {
  it("are read unchanged, and the table of queue positions is added", ({ expect }) => {
    const sql = memorySql();
    sql.exec(ROWS_WITHOUT_PLACES);
    const rows = new LockRows(sql, () => "new");
    const request = { lock: "a", owner: "ann", request: "r1" };
    expect([rows.object, rows.nextFence(), rows.waitsUntilMs]).toEqual(["old", 1_008, 5_000]);
    expect(rows.lease("a")).toEqual({ lease: "old.7.x", fence: 7 });
    expect(rows.isFinished(request, 5_000)).toBe(true);
    expect(rows.check("disk", 6, 5_000)).toEqual({ kind: "stale_fence", highest: 7 });
    expect(rows.findPosition(request, 5_000)).toBeNull();
    rows.savePosition(request, 3_000, 5_000);
    expect(new LockRows(sql, () => "new").findPosition(request, 5_000)).toBe(3_000);
  });
});

describe("a lease that holds several locks", () => {
  it("keeps its hold limit, also if that is stored in `allHoldUntilMs`", ({ expect }) => {
    const sql = memorySql();
    const lease: Lease = {
      lease: "object.7.x",
      fence: 7,
      owner: "ann",
      request: "a,b,r1",
      call: null,
      isRemembered: true,
      ttlMs: 5_000,
      state: "held",
      endedBy: null,
      locks: ["a", "b"],
      endsAtMs: 6_000,
      holdEndsAtMs: 60_000,
    };
    new LockRows(sql, () => "object").save("a", lease, 1_000);
    expect(new LockRows(sql, () => "object").lease("a")).toEqual(lease);
    const stored = { ...lease, holdEndsAtMs: 6_000, allHoldUntilMs: 60_000 };
    sql.exec("UPDATE leases SET json = ?", JSON.stringify(stored));
    expect(new LockRows(sql, () => "object").lease("a")).toEqual(lease);
  });
});

describe("old queue positions", () => {
  it("are deleted in steps, as new ones are saved", ({ expect }) => {
    const sql = memorySql();
    const rows = new LockRows(sql, () => "object");
    const ref = (request: string) => ({ lock: "a", owner: "ann", request });
    for (let at = 0; at < 2_500; at += 1) rows.savePosition(ref(`old-${at}`), 1, 1_000);
    const counts = ["x", "y", "z"].map((request) => {
      rows.savePosition(ref(request), 2, 600_000);
      expect(rows.findPosition(ref(request), 600_000)).toBe(2);
      expect(rows.findPosition(ref("old-999"), 600_000)).toBeNull();
      return readRows(sql, "SELECT 1 FROM places").length;
    });
    expect(counts).toEqual([1_501, 502, 3]);
  });
});
