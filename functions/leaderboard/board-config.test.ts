import * as fc from "fast-check";
import { describe, it } from "vitest";
import { MalformedReply } from "../../shared/redis/reply.ts";
import {
  encodeDefinition,
  findDifferences,
  MODES,
  ORDERS,
  parseBoard,
  RANK_MODES,
  TIES,
} from "./board-config.ts";
import { definitionOf } from "./test/fixture.ts";
import { WINDOWS } from "./time-windows.ts";

const someDefinition = fc.record({
  order: fc.constantFrom(...ORDERS),
  mode: fc.constantFrom(...MODES),
  tie: fc.constantFrom(...TIES),
  windows: fc.subarray([...WINDOWS]),
  rankMode: fc.constantFrom(...RANK_MODES),
  timeZone: fc.constantFrom(undefined, "Europe/Berlin"),
});

describe("board configuration", () => {
  it("reads back every definition from its text", async ({ expect }) => {
    await fc.assert(
      fc.property(someDefinition, fc.nat(), (definition, createdAtMs) => {
        const text = `r-1 ${createdAtMs} ${encodeDefinition(definition)}`;
        expect(parseBoard(text)).toEqual({ ...definition, revision: "r-1", createdAtMs, text });
      }),
    );
  });

  it("uses format 1 unless it needs format 2, and treats UTC like no time zone", ({ expect }) => {
    const wanted = [
      {},
      { timeZone: "UTC" },
      { timeZone: "Asia/Tokyo" },
      { rankMode: "dense" },
    ] as const;
    expect(wanted.map((one) => encodeDefinition(definitionOf(one)))).toEqual([
      "1 desc set member - ordinal",
      "1 desc set member - ordinal",
      "2 desc set member - ordinal Asia/Tokyo",
      "2 desc set member - dense UTC",
    ]);
  });

  it("rejects text in any other format", ({ expect }) => {
    const wrong = [
      "",
      "r",
      "r 1 2 desc best earliest - ordinal",
      "r 1 1 up best earliest - ordinal",
      "r 1 1 desc best earliest daily, ordinal",
      "r x 1 desc best earliest - ordinal",
      " 1 1 desc best earliest - ordinal",
    ];
    for (const text of wrong) expect(() => parseBoard(text), text).toThrow(MalformedReply);
  });

  it("lists the fields in which two definitions differ, with the values on the board", ({
    expect,
  }) => {
    const board = definitionOf({ order: "asc", windows: ["daily"] });
    expect(findDifferences(board, { ...board })).toEqual([]);
    expect(findDifferences(board, definitionOf())).toEqual([
      { field: "order", present: '"asc"' },
      { field: "windows", present: '["daily"]' },
    ]);
  });
});
