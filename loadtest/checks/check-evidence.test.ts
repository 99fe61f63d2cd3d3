import { describe, it } from "vitest";
import { checkEvidence } from "./check-evidence.ts";

const DECLARED = [
  { id: "inserted", label: "new keys", required: "always", isGrowth: true },
  { id: "compactions", label: "compactions", required: "heavy" },
  { id: "replica", label: "replica reads", required: "never" },
] as const;
const insert = { error: null, event: "inserted" };

describe("a session's evidence", () => {
  it("counts correct responses, and takes the rest from the verification", ({ expect }) => {
    const records = [insert, insert, { ...insert, error: "deadline" }, { error: null }];
    const session = { records, loads: [{ tier: "heavy" as const }], counts: { compactions: 3 } };
    expect(checkEvidence(DECLARED, session)).toEqual({
      evidence: [
        { label: "new keys", count: 2, isGrowth: true },
        { label: "compactions", count: 3, isGrowth: false },
        { label: "replica reads", count: 0, isGrowth: false },
      ],
      doubts: [],
    });
  });

  it("requires a compaction only in the heavy tier", ({ expect }) => {
    const doubts = (tier: "medium" | "heavy") =>
      checkEvidence(DECLARED, { records: [insert], loads: [{ tier }], counts: { compactions: 0 } })
        .doubts;
    expect(doubts("medium")).toEqual([]);
    expect(doubts("heavy")).toEqual([
      "the load did not exercise the pattern: there were no compactions",
    ]);
  });
});
