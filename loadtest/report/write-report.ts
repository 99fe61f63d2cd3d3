import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Run } from "../run-file/schema.ts";
import { BASELINE_FILE, RunFileError, replaceFile, writeRun } from "../run-file/store.ts";
import { buildReport } from "./page.ts";

export const REPORT_FILE = "report.html";
const CHARTS_DIR = "charts";

/** Markers that distinguish the files of an earlier report from the user's own files. */
const PAGE_MARKER = "<title>Load lab: run ";
const CHART_MARKER = '<svg xmlns="http://www.w3.org/2000/svg" class="chart" ';
const CHART_NAME = /^\d+-[a-z-]+\.svg$/;

/**
 * Writes the page, the charts and the summaries to the run's folder. Also stores a copy of the baseline run, so that
 * the report can be regenerated from this folder alone.
 *
 * @throws RunFileError, before anything is written, if it would overwrite files that do not belong to a report
 */
export function writeReport(folder: string, run: Run, baseline: Run | null): void {
  const { html, svgs, summaries } = buildReport(run, baseline);
  const charts = [...svgs].map(([name, svg]) => [join(CHARTS_DIR, name), svg] as const);
  const otherFiles = [...summaries, ...charts];
  checkOverwrites(folder, new Map([[REPORT_FILE, html], ...otherFiles]), baseline !== null);
  mkdirSync(join(folder, CHARTS_DIR), { recursive: true });
  removeCharts(join(folder, CHARTS_DIR));
  if (baseline !== null) writeRun(join(folder, BASELINE_FILE), baseline);
  // Write the page atomically. It marks the folder as containing a report, so a page left empty by a crash would block
  // every later report.
  replaceFile(join(folder, REPORT_FILE), html);
  for (const [name, text] of otherFiles) writeFileSync(join(folder, name), text);
}

function checkOverwrites(folder: string, files: ReadonlyMap<string, string>, hasBaseline: boolean) {
  const read = (name: string) =>
    existsSync(join(folder, name)) ? readFileSync(join(folder, name), "utf8") : null;
  if (read(REPORT_FILE)?.includes(PAGE_MARKER)) return;
  const unrelatedFiles = [...files]
    .filter(([name, text]) => (read(name) ?? text) !== text)
    .map(([name]) => name);
  if (hasBaseline && read(BASELINE_FILE)?.includes('"verdict"') === false)
    unrelatedFiles.push(BASELINE_FILE);
  if (unrelatedFiles.length === 0) return;
  throw new RunFileError(
    `The report would overwrite ${unrelatedFiles.join(", ")} in ${folder}, which has no earlier report. Choose another folder with --out.`,
  );
}

/** Removes the charts of an earlier report, which may have had more charts than the new one. */
function removeCharts(folder: string): void {
  for (const name of readdirSync(folder).filter((one) => CHART_NAME.test(one))) {
    const path = join(folder, name);
    if (readFileSync(path, "utf8").startsWith(CHART_MARKER)) rmSync(path);
  }
}
