/**
 * @module
 * The report as one HTML page. It contains no script and loads nothing from elsewhere.
 */
import { buildGuideForRun, type Guide } from "../recommendations/guide.ts";
import type { Run } from "../run-file/schema.ts";
import { buildCharts } from "./charts/charts.ts";
import type { Chart } from "./charts/draw.ts";
import { outageCharts } from "./charts/scenario-charts.ts";
import { chartFile } from "./figures.ts";
import { element, type Markup, trusted } from "./markup.ts";
import {
  chartsNote,
  comparisonSection,
  referenceSection,
  sdkSection,
} from "./sections/comparison.ts";
import { guideSections } from "./sections/guide.ts";
import { numbersSections } from "./sections/numbers.ts";
import { discardedSection, machineSection, partsSection } from "./sections/run-details.ts";
import { chartGrid, scenarioSections } from "./sections/scenarios.ts";
import { firstScreen } from "./sections/summary.ts";
import { details, section } from "./sections/table.ts";
import {
  errorsSection,
  evidenceSection,
  reliabilitySection,
  verificationSection,
} from "./sections/verification.ts";
import { pageCss, themeCss } from "./styles.ts";
import { summaryFiles } from "./summary-files.ts";

const OPENING_CHARTS = ["11-key-value", "2-response-time", "10-price"];
/** The article's seven charts: four of the lightest tier, then three across the tiers. */
const TIER_CHARTS = [
  "1-throughput",
  "2-response-time",
  "4-cpu",
  "5-tail-latency",
  "3-throughput-by-load",
  "7-response-time-by-load",
  "6-memory",
];

export interface Report {
  readonly html: string;
  /** The charts as separate files, by file name. */
  readonly svgs: ReadonlyMap<string, string>;
  /** The summary files for other programs, by file name. */
  readonly summaries: ReadonlyMap<string, string>;
}

/** Builds the page, the charts and the summaries. The same run and baseline always give the same bytes. */
export const buildReport = (run: Run, baseline: Run | null): Report =>
  renderReport(buildGuideForRun(run, baseline));

export function renderReport(guide: Guide): Report {
  const charts = {
    outages: outageCharts(guide.results),
    others: buildCharts(guide.results, guide.conclusions),
  };
  const page = element(
    "html",
    { lang: "en" },
    element(
      "head",
      {},
      element("meta", { charset: "utf-8" }),
      element("meta", { name: "viewport", content: "width=device-width, initial-scale=1" }),
      element("title", {}, `Load lab: run ${guide.results.run.id}`),
      element("style", {}, trusted(themeCss + pageCss)),
    ),
    element("body", {}, pageBody(guide, charts)),
  );
  return {
    html: `<!doctype html>\n${page.markup}\n`,
    svgs: new Map(
      Object.values(charts)
        .flat()
        .map((chart) => [`${chart.id}.svg`, chartFile(chart)]),
    ),
    summaries: summaryFiles(guide),
  };
}

function pageBody(
  guide: Guide,
  charts: Readonly<Record<"outages" | "others", readonly Chart[]>>,
): Markup {
  const { results, conclusions, comparison } = guide;
  const { run, patterns } = results;
  const aboutLoads = (...parts: (Markup | null)[]) => (conclusions.hasLoads ? parts : []);
  const pick = (ids: readonly string[]) =>
    ids.flatMap((id) => charts.others.filter((chart) => chart.id === id));
  const remaining = charts.others.filter(
    ({ id }) => ![...OPENING_CHARTS, ...TIER_CHARTS].includes(id),
  );
  const { expanded, collapsed } = scenarioSections(guide, charts.outages);
  const more = [
    ...collapsed,
    remaining.length === 0 ? null : details("Charts with several callers", chartGrid(remaining)),
    ...aboutLoads(sdkSection(results)),
  ].filter((part) => part !== null);
  return element(
    "main",
    {},
    firstScreen(guide, pick(OPENING_CHARTS)),
    ...aboutLoads(
      ...guideSections(guide),
      section("charts", "Results by tier", chartsNote(results), chartGrid(pick(TIER_CHARTS))),
    ),
    ...expanded,
    more.length === 0 ? null : section("more", "More measurements", ...more),
    section(
      "details",
      "Details",
      comparison && comparisonSection(comparison),
      partsSection(results),
      discardedSection(results),
      evidenceSection(patterns),
      ...aboutLoads(
        errorsSection(patterns),
        reliabilitySection(guide),
        verificationSection(patterns),
        ...numbersSections(guide),
        referenceSection(patterns),
      ),
      machineSection(run),
    ),
  );
}
