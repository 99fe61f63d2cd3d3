/**
 * @module
 * What a run says, as small files for other programs. `loadtest/README.md` describes them.
 */

import type { Comparison } from "../numbers/compare.ts";
import type { Results } from "../numbers/results.ts";
import type { Run } from "../run-file/schema.ts";
import type { Guide } from "./guide.ts";
import { summaryCsv } from "./summary-csv.ts";
import { summaryOf } from "./summary-json.ts";
import { summaryMarkdown } from "./summary-markdown.ts";

/** The text of each file, by its name. `comparison`: `null` if the run was compared with no other. */
export function summaryFiles(
  run: Run,
  results: Results,
  guide: Guide,
  comparison: Comparison | null,
): ReadonlyMap<string, string> {
  const summary = summaryOf(run, results, guide, comparison);
  return new Map([
    ["summary.json", `${JSON.stringify(summary, null, 2)}\n`],
    ["summary.md", summaryMarkdown(run, results, guide, comparison)],
    ["summary.csv", summaryCsv(summary)],
  ]);
}
