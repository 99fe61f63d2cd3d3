import { describe, it } from "vitest";
import { isStartPosition, toStreamId } from "./start-position.ts";

const EVE_MS = Date.UTC(2026, 11, 24);
const justBefore = (ms: number) => `${ms - 1}-999999999999999`;

describe("a group's start position", () => {
  const read: readonly [text: string, behind: string][] = [
    ["earliest", "0"],
    ["latest", "$"],
    ["1795400000000-3-63", "1795400000000-3"],
    ["0-0-0", "0-0"],
    ["2026-12-24", justBefore(EVE_MS)],
    ["2026-12-24T18:30Z", justBefore(EVE_MS + 18.5 * 3_600_000)],
    ["2026-12-24T18:30:15.250+01:00", justBefore(EVE_MS + 17.5 * 3_600_000 + 15_250)],
    ["1798070400000", justBefore(1_798_070_400_000)],
    ["1970-01-01", "0"],
    ["0001-01-01", "0"],
  ];
  for (const [text, behind] of read) {
    it(`is parsed from ${text}`, ({ expect }) => {
      expect([isStartPosition(text), toStreamId(text)]).toEqual([true, behind]);
    });
  }

  it("is never guessed", ({ expect }) => {
    for (const text of [
      "",
      "yesterday",
      "2026-12-24T18:30", // ambiguous without a time zone
      "2026-12-24 18:30Z",
      "2026-02-30",
      "2026-13-01",
      "2026-1-5",
      "24-12-26",
      "24.12.2026",
      "1798070400", // seconds
      "0-0",
      "5-6-7",
      "1795400000000-3",
    ]) {
      expect([text, isStartPosition(text)]).toEqual([text, false]);
    }
  });
});
