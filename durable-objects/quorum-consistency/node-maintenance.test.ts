import { describe, it } from "vitest";
import { memorySql } from "../../local/testing/memory-sql.ts";
import { MaintenanceRows } from "./maintenance-rows.ts";
import { NodeMaintenance } from "./node-maintenance.ts";

const START_MS = 1_000_000;
const HOUR_MS = 3_600_000;
const BLOCKED = { inMs: 500, isBlocked: true };

/** A keeper that is asked only when its next round is due. */
function keeperOn(sql: ReturnType<typeof memorySql>) {
  const rows = new MaintenanceRows(sql);
  const quorum = () => {
    throw new Error("this test runs no round");
  };
  return { rows, keeper: new NodeMaintenance({ rows, quorum, newId: () => "id" }) };
}

describe("the pause after a round", () => {
  it("grows while a node stays away, also when the object starts anew in between", ({ expect }) => {
    const sql = memorySql();
    const pauseAfter = (ms: number) => keeperOn(sql).keeper.pauseMs(BLOCKED, START_MS + ms);
    expect([0, 4_000, 40_000, HOUR_MS, 24 * HOUR_MS].map(pauseAfter)).toEqual([
      500,
      1_000,
      10_000,
      HOUR_MS / 4,
      HOUR_MS,
    ]);
  });

  it("never ends when nothing is left to do", ({ expect }) => {
    const { keeper, rows } = keeperOn(memorySql());
    keeper.pauseMs(BLOCKED, START_MS);
    expect(keeper.pauseMs({ inMs: null, isBlocked: false }, START_MS + 1)).toBeNull();
    expect(rows.facts.blockedSinceMs).toBeNull();
  });
});

describe("news for the keeper", () => {
  it("is known while the keeper is blocked, except that a node answers again", ({ expect }) => {
    const { keeper, rows } = keeperOn(memorySql());
    const areKnown = () =>
      (["missed", "empty", "back"] as const).map((what) => keeper.isKnown(what));
    expect(areKnown()).toEqual([false, false, false]);
    keeper.pauseMs(BLOCKED, START_MS);
    expect(areKnown()).toEqual([true, false, true]);
    rows.note({ awaited: ["node-1"] });
    expect(areKnown()).toEqual([true, false, false]);
  });
});

describe("the removal of deleted records", () => {
  it("is planned with the first deletion, and not postponed by further ones", ({ expect }) => {
    const { keeper, rows } = keeperOn(memorySql());
    rows.note({ collectAtMs: null });
    keeper.deleted(600, START_MS);
    for (const ms of [100, 600, 700]) keeper.deleted(600, START_MS + ms);
    expect(rows.facts.collectAtMs).toBe(START_MS + 600);
  });

  it("is due at once for an object that was stored before it was planned", ({ expect }) => {
    const sql = memorySql();
    keeperOn(sql);
    const before = { isFounded: true, founding: null, repairFrom: null, recovery: null };
    const json = JSON.stringify({ ...before, collectedAtMs: START_MS, lostNodes: 0, awaited: [] });
    sql.exec("INSERT INTO facts VALUES (1, ?)", json);
    expect(keeperOn(sql).rows.facts).toMatchObject({ isFounded: true, collectAtMs: 0 });
  });
});
