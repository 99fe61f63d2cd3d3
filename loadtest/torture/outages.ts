/**
 * @module
 * Keeps the longest outage of each pattern, `torture-<pattern>.json` in the folder of results, so that the report of the lab
 * can show it beside the speed.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { parseJson } from "../../shared/kernel/json/parse-json.ts";
import { PATTERNS } from "../../shared/patterns.ts";
import { type Outage, outageSchema } from "../run-file/schema.ts";
import { currentCommit } from "../runner/machine-info.ts";
import { losesNode } from "./faults/schedule.ts";
import { type TortureReport, verdictLine } from "./report.ts";

const fileSchema = z.strictObject({
  ...outageSchema.shape,
  /** The first line of the report. */
  verdict: z.string(),
});

const FILE_NAME = /^torture-[\w-]+\.json$/;

/**
 * Writes the file of this pattern and returns its path. Returns `null`, and keeps the file of an earlier run, if the promise
 * was broken or not proved, or no node was lost: then the run says nothing about the outage after losing one.
 */
export function writeOutage(dir: string, report: TortureReport, measuredAt: Date): string | null {
  const pattern = PATTERNS.find(({ id }) => id === report.pattern)?.id;
  const lost = report.faults.filter(({ kind }) => losesNode(kind));
  if (pattern === undefined || report.failures.length > 0 || lost.length === 0) return null;
  const outage: z.infer<typeof fileSchema> = {
    pattern,
    // For locks only the time without any write is known: another client may hold the one that a caller waits for.
    longestMs: Math.round(Math.max(...lost.map(({ gapMs, waitMs }) => waitMs ?? gapMs))),
    faults: lost.length,
    measuredAt: measuredAt.toISOString(),
    commit: currentCommit(),
    verdict: verdictLine(report),
  };
  const path = join(dir, `torture-${pattern}.json`);
  mkdirSync(dir, { recursive: true });
  writeFileSync(path, `${JSON.stringify(outage, null, 2)}\n`);
  return path;
}

/** The newest outage of each pattern in these folders, in the order of the patterns. Ignores files that it cannot read. */
export function readOutages(...dirs: readonly string[]): Outage[] {
  const found = dirs.filter(existsSync).flatMap((dir) =>
    readdirSync(dir)
      .filter((name) => FILE_NAME.test(name))
      .flatMap((name) => readOutage(join(dir, name))),
  );
  const newestFirst = found.toSorted((a, b) => Date.parse(b.measuredAt) - Date.parse(a.measuredAt));
  return PATTERNS.flatMap(({ id }) => newestFirst.find(({ pattern }) => pattern === id) ?? []);
}

function readOutage(path: string): Outage[] {
  const json = parseJson(readFileSync(path, "utf8"));
  const parsed = fileSchema.safeParse(json.kind === "malformed" ? null : json.value);
  if (!parsed.success) return [];
  const { verdict: _, ...outage } = parsed.data;
  return [outage];
}
