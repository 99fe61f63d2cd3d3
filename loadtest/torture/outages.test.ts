import { readdirSync, readFileSync } from "node:fs";
import { describe, it } from "vitest";
import { createTempDir } from "../../local/testing/temp-dir.ts";
import type { LoggedFault } from "./faults/fault-log.ts";
import { writeOutage } from "./outages.ts";
import type { TortureReport } from "./report.ts";

const fault: LoggedFault = {
  kind: "down",
  target: "node-1",
  round: 1,
  lastsMs: 4_000,
  beganAt: 0,
  endedAt: 4_000,
  mendedAt: 4_100,
  gapMs: 200,
  waitMs: 310.4,
};

const report: TortureReport = {
  pattern: "quorum-consistency",
  failures: [],
  command: "",
  seed: 1,
  clients: 12,
  durationMs: 60_000,
  calls: {},
  violations: [],
  lost: [],
  breaches: [],
  keys: { judged: 9, callsJudged: 90, undecided: 0, readBack: 9, unread: 0 },
  longestWithoutWriteMs: { anyKey: 200, oneKey: 310.4 },
  faults: [fault],
};

const late = new Date("2026-01-02T10:00:00Z");

describe("recorded outages", () => {
  it("are the longest wait after a lost node, or a lock's longest gap", ({ expect }) => {
    const written = (faults: LoggedFault[]) =>
      JSON.parse(
        readFileSync(writeOutage(createTempDir(), { ...report, faults }, late) ?? "", "utf8"),
      );
    // A Worker restart does not count as a lost node.
    const restart = { ...fault, kind: "worker", waitMs: 9_000 } as const;
    expect(written([fault, restart])).toMatchObject({
      longestMs: 310,
      faults: 1,
      measuredAt: late.toISOString(),
    });
    expect(written([{ ...fault, waitMs: null }])).toMatchObject({ longestMs: 200 });
  });

  it("are unchanged after a run that failed or lost no node", ({ expect }) => {
    const here = createTempDir();
    expect(writeOutage(here, { ...report, failures: ["the run was stopped"] }, late)).toBeNull();
    expect(writeOutage(here, { ...report, faults: [] }, late)).toBeNull();
    for (const kind of ["worker", "pause", "cut"] as const) {
      expect(writeOutage(here, { ...report, faults: [{ ...fault, kind }] }, late)).toBeNull();
    }
    expect(readdirSync(here)).toEqual([]);
  });
});
