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
    const copied = await rows.copy(ops, async () => rows.forget(15));
    rows.replace(copied);
    expect([...rows.known(15)].flat().map(({ id }) => id)).toEqual(["w500"]);
  });
});
