/**
 * @module
 * Stores each pattern's longest outage as `torture-<pattern>.json` in the results folder, so that the load lab's report
 * can show it next to the performance figures.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { parseJson } from "../../shared/kernel/json/parse-json.ts";
import { PATTERNS } from "../../shared/patterns.ts";
import { type Outage, outageSchema } from "../run-file/schema.ts";
import { currentCommit } from "../runner/machine-info.ts";
import { losesNode } from "./faults/schedule.ts";
import { summaryLine, type TortureReport } from "./report.ts";

const fileSchema = z.strictObject({
  ...outageSchema.shape,
  /** The first line of the report. */
  verdict: z.string(),
});

const FILE_NAME = /^torture-[\w-]+\.json$/;

/**
 * Writes the pattern's outage file and returns its path. If the run failed or lost no node, it has not measured an
 * outage: the function then returns `null` and leaves any earlier file in place.
 */
export function writeOutage(dir: string, report: TortureReport, measuredAt: Date): string | null {
  const pattern = PATTERNS.find(({ id }) => id === report.pattern)?.id;
  const nodeLosses = report.faults.filter(({ kind }) => losesNode(kind));
  if (pattern === undefined || report.failures.length > 0 || nodeLosses.length === 0) return null;
  const outage: z.infer<typeof fileSchema> = {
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

/** Reads the newest outage of each pattern from these folders, in pattern order. Malformed files are ignored. */
export function readOutages(...dirs: readonly string[]): Outage[] {
  const outages = dirs.filter(existsSync).flatMap((dir) =>
    readdirSync(dir)
      .filter((name) => FILE_NAME.test(name))
      .flatMap((name) => readOutage(join(dir, name))),
  );
  const newestFirst = outages.toSorted(
    (a, b) => Date.parse(b.measuredAt) - Date.parse(a.measuredAt),
  );
  return PATTERNS.flatMap(({ id }) => newestFirst.find(({ pattern }) => pattern === id) ?? []);
}

function readOutage(path: string): Outage[] {
  const json = parseJson(readFileSync(path, "utf8"));
  const parsed = fileSchema.safeParse(json.kind === "malformed" ? null : json.value);
  if (!parsed.success) return [];
  const { verdict: _, ...outage } = parsed.data;
  return [outage];
}
