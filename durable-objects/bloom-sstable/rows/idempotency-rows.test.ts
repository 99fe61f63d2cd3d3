import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import type { KnownOp } from "../../../shared/protocols/records/write-conditions.ts";
import { OpRows } from "./idempotency-rows.ts";

const opUntil = (untilMs: number, id: string): KnownOp => {
  return { id, body: "", nonce: "", untilMs, effect: "created", version: "1" };
};

describe("the stored results of a flushed log", () => {
  it("are all saved, even if the earliest expire in the meantime", async ({ expect }) => {
    const rows = new OpRows(nodeSql());
    rows.keep([opUntil(10, "before")]);
    const ops = Array.from({ length: 501 }, (_, at) => opUntil(at < 500 ? 10 : 20, `w${at}`));
    const copied = await rows.copy(ops, async () => void rows.forget(15));
    rows.replace(copied);
    expect([...rows.known(15)].flat().map(({ id }) => id)).toEqual(["w500"]);
  });

  it("do not replace a newer result that has the place of an expired one", async ({ expect }) => {
    const rows = new OpRows(nodeSql());
    const expiring = [opUntil(10, "early")];
    rows.keep(expiring);
    const copied = await rows.copy(expiring, async () => {});
    rows.forget(15);
    rows.keep([opUntil(20, "late")]);
    rows.replace(copied);
    expect([...rows.known(15)].flat().map(({ id }) => id)).toEqual(["late"]);
  });

  it("are not copied again once they fill a row, which stays until they are forgotten", async ({
    expect,
  }) => {
    const sql = nodeSql();
    const rows = new OpRows(sql);
    const ops = Array.from({ length: 1_100 }, (_, at) => opUntil(10, `w${at}`));
    const placesAfterFlush = async (remembered: readonly KnownOp[]) => {
      rows.replace(await rows.copy(remembered, async () => {}));
      expect([...rows.known(0)].flat()).toEqual(remembered);
      return sql.all<{ place: number }>("SELECT place FROM ops").map(({ place }) => place);
    };
    expect(await placesAfterFlush(ops.slice(0, 600))).toEqual([1, 2]);
    expect(await placesAfterFlush(ops)).toEqual([1, 3, 4]);
    expect(await placesAfterFlush(ops.slice(500))).toEqual([3, 5]);
  });
});

describe("the cleanup of results", () => {
  it("deletes a burst of rejections in steps", ({ expect }) => {
    const sql = nodeSql();
    const rows = new OpRows(sql);
    for (let at = 0; at < 1_500; at += 1) rows.keep([opUntil(10, `w${at}`)]);
    rows.keep([opUntil(30, "live")]);
    const step = () => [rows.forget(20), sql.all("SELECT 1 FROM ops").length];
    expect([...step(), ...step()]).toEqual([true, 501, false, 1]);
  });

  it("retains only the last million batches", ({ expect }) => {
    const sql = nodeSql();
    const rows = new OpRows(sql);
    const ids = ["first", "second", "last"];
    rows.keepLasting(
      ids.map((id) => opUntil(30, id)),
      1,
    );
    // Moves the last batch to number 1,000,001.
    sql.run("UPDATE batches SET rowid = 2000001 + copy WHERE name = 'last'");
    rows.forget(20);
    expect(ids.filter((id) => rows.batch(id, 20) !== null)).toEqual(["second", "last"]);
  });
});
