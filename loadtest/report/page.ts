/**
 * @module
 * The report as one HTML page. It contains no script and loads nothing from elsewhere.
 */
import { type Guide, guideOf } from "../advise/guide.ts";
import { summaryFiles } from "../advise/summary-files.ts";
import { type Comparison, compareRuns } from "../numbers/compare.ts";
import { type Results, resultsOf } from "../numbers/results.ts";
import type { Run } from "../run-file/schema.ts";
import type { Chart } from "./charts/draw.ts";
import { capacityChart, tailChart } from "./charts/load-charts.ts";
import { responseCharts } from "./charts/response-charts.ts";
import { chartFile, figure } from "./figures.ts";
import { element, type Markup, trusted } from "./markup.ts";
import { pageCss } from "./page-css.ts";
import { articleSection, chartsNote } from "./sections/article.ts";
import { comparisonSection } from "./sections/comparison.ts";
import { firstScreen } from "./sections/first-screen.ts";
import { guideSections } from "./sections/guide.ts";
import { machineSection } from "./sections/machine.ts";
import { numbersSections } from "./sections/numbers.ts";
import { section } from "./sections/table.ts";
import {
  discardedSection,
  errorsSection,
  reliabilitySection,
  verificationSection,
} from "./sections/verification.ts";
import { themeCss } from "./theme.ts";

export interface Report {
  readonly html: string;
  /** The charts as separate files, by file name. */
  readonly svgs: ReadonlyMap<string, string>;
  /** The same advice for other programs, by file name. */
  readonly summaries: ReadonlyMap<string, string>;
}

/** The same run and baseline always give the same bytes. */
export function report(run: Run, baseline: Run | null): Report {
  const results = resultsOf(run);
  const guide = guideOf(results);
  const comparison = baseline && compareRuns(run, baseline);
  const charts = allCharts(results, run.limit);
  const page = element(
    "html",
    { lang: "en" },
    element(
      "head",
      {},
      element("meta", { charset: "utf-8" }),
      element("meta", { name: "viewport", content: "width=device-width, initial-scale=1" }),
      element("title", {}, `Load lab: run ${run.id}`),
      element("style", {}, trusted(themeCss(":root") + pageCss)),
    ),
    element("body", {}, pageBody({ run, results, guide, comparison, charts })),
  );
  return {
    html: `<!doctype html>\n${page.markup}\n`,
    svgs: new Map(charts.map((chart) => [`${chart.id}.svg`, chartFile(chart)])),
    summaries: summaryFiles(run, results, guide, comparison),
  };
}

interface Content {
  readonly run: Run;
  readonly results: Results;
  readonly guide: Guide;
  readonly comparison: Comparison | null;
  readonly charts: readonly Chart[];
}

function pageBody({ run, results, guide, comparison, charts }: Content): Markup {
  const { patterns } = results;
  return element(
    "main",
    {},
    firstScreen({ run, results, guide, comparison }),
    ...guideSections(guide, patterns),
    section(
      "charts",
      "Charts",
      chartsNote(patterns),
      element("div", { class: "charts" }, ...charts.map(figure)),
    ),
    section(
      "details",
      "Details",
      comparison && comparisonSection(comparison),
      discardedSection(results.trust),
      errorsSection(patterns),
      reliabilitySection(guide),
      verificationSection(patterns),
      ...numbersSections(patterns),
      articleSection(patterns),
      machineSection(run),
    ),
  );
}

/** Charts that the run has no numbers for are left out. */
function allCharts({ patterns }: Results, limit: Run["limit"]): Chart[] {
  const charts = [
    ...responseCharts(patterns),
    capacityChart(patterns, limit),
    tailChart(patterns, limit),
  ];
  return charts.filter((chart) => chart !== null);
}
