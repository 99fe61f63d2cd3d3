/**
 * @module
 * Stores each pattern's longest outage as `torture-<pattern>.json` in the results folder, for users' scripts. The lab
 * ignores these files, because they may be of any age.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { currentCommit } from "../runner/machine-info.ts";
import { losesNode } from "./faults/schedule.ts";
import { summaryLine, type TortureReport } from "./report.ts";

/**
 * Writes the pattern's outage file and returns its path. If the run failed or lost no node, it has not measured an
 * outage: the function then returns `null` and leaves any earlier file in place.
 */
export function writeOutage(dir: string, report: TortureReport, measuredAt: Date): string | null {
  const { pattern } = report;
  const nodeLosses = report.faults.filter(({ kind }) => losesNode(kind));
  if (report.failures.length > 0 || nodeLosses.length === 0) return null;
  const outage = {
    pattern,
    // Locks have no per-key wait, because a caller may be waiting for another holder. The longest gap between grants is
    // used instead.
    longestMs: Math.round(Math.max(...nodeLosses.map(({ gapMs, waitMs }) => waitMs ?? gapMs))),
    faults: nodeLosses.length,
    measuredAt: measuredAt.toISOString(),
    commit: currentCommit(),
    verdict: summaryLine(report),
  };
  const path = join(dir, `torture-${pattern}.json`);
  mkdirSync(dir, { recursive: true });
  writeFileSync(path, `${JSON.stringify(outage, null, 2)}\n`);
  return path;
}
