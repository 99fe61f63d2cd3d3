import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/node-sql.ts";
import type { KnownOp } from "../../../shared/protocols/records/write-conditions.ts";
import { OpRows } from "./idempotency-rows.ts";

const opUntil = (untilMs: number, id: string): KnownOp => {
  return { id, body: "", nonce: "", untilMs, effect: "created", version: "1" };
};

describe("the stored results of a flushed log", () => {
  it("are all saved, even if the earliest expire in the meantime", async ({ expect }) => {
    const rows = new OpRows(nodeSql());
    rows.keep([opUntil(10, "before")], []);
    const ops = Array.from({ length: 501 }, (_, at) => opUntil(at < 500 ? 10 : 20, `w${at}`));
    const copied = await rows.copy(ops, async () => void rows.forget(15));
    rows.replace(copied);
    expect([...rows.known(15)].flat().map(({ id }) => id)).toEqual(["w500"]);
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
