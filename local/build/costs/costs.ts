/**
 * @module
 * `node local/build/costs/costs.ts` prints what the patterns cost, based on the counts in `counts.json`. With `--update`
 * it measures again first, then rewrites `counts.json` and the costs in `docs/costs.md`. A test compares both with a
 * fresh measurement.
 *
 * `--consumer` measures the counts of `consumers()` again.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { replaceBlocks } from "../../../shared/testing/program-edits.ts";
import { adviceText, costsText, logsText } from "../../cli/costs/docs-table.ts";
import type { CountsByPattern } from "../../cli/costs/recorded-counts.ts";
import {
  CONSUMER_COUNTS_FILE,
  COUNTS_FILE,
  readRecordedCounts,
} from "../../cli/costs/recorded-counts.ts";
import { readCommandLine } from "../../command-support/command-line.ts";
import { ROOT } from "../../command-support/install-location.ts";
import { measureOperations } from "./measure.ts";
import { measureConsumer } from "./measure-consumer.ts";

export interface Page {
  readonly path: string;
  readonly text: string;
}

/** Returns `docs/costs.md` with its generated sections updated from these counts. */
export function costsPageWith(measured: CountsByPattern): Page {
  const path = join(ROOT, "docs", "costs.md");
  const blocks = { advice: adviceText(measured), costs: costsText(measured), logs: logsText() };
  return { path, text: replaceBlocks(readFileSync(path, "utf8"), blocks) };
}

if (import.meta.main) {
  const { options } = readCommandLine({
    usage: "node local/build/costs/costs.ts",
    summary: "Prints what a million operations of each pattern cost.",
    options: {
      update: { kind: "flag", help: "measure again, and update the counts and the docs" },
      consumer: { kind: "flag", help: "the same for consumers(), which takes seven minutes" },
    },
  });
  const record = (path: string, counts: object) =>
    writeFileSync(path, `${JSON.stringify(counts, null, 2)}\n`);
  if (options.update) record(COUNTS_FILE, await measureOperations());
  if (options.consumer) {
    record(CONSUMER_COUNTS_FILE, await measureConsumer(readRecordedCounts()["line-streams"] ?? {}));
  }
  if (options.update || options.consumer) {
    const { path, text } = costsPageWith(readRecordedCounts());
    writeFileSync(path, text);
  }
  process.stdout.write(`${costsText(readRecordedCounts())}\n`);
}
