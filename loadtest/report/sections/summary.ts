/**
 * @module
 * The top of the report: whether the numbers can be trusted, what to avoid, what changed, the main charts, and which
 * pattern suits which job.
 */
import { figureNames } from "../../recommendations/advice.ts";
import { distanceFigures, distanceNames, distanceText } from "../../recommendations/distance.ts";
import type { Guide } from "../../recommendations/guide.ts";
import {
  doubtTexts,
  figuresNote,
  nothingToAvoidText,
  quickRunNotes,
  trustText,
} from "../../recommendations/headlines.ts";
import { rankingTable } from "../../recommendations/ranking-table.ts";
import { scenarioTables } from "../../recommendations/scenario-tables.ts";
import { JOBS } from "../../recommendations/use-cases.ts";
import type { Run } from "../../run-file/schema.ts";
import type { Results } from "../../statistics/results.ts";
import type { Trust } from "../../statistics/run-validity.ts";
import type { Chart } from "../charts/draw.ts";
import { element, join, type Markup } from "../markup.ts";
import { changeSummary } from "./comparison.ts";
import { chartGrid, keyValueComparison } from "./scenarios.ts";
import { details, list, numericColumn, paragraph, patternLinks, table } from "./table.ts";

export function firstScreen(guide: Guide, charts: readonly Chart[]): Markup {
  const { results, comparison } = guide;
  return element(
    "section",
    { id: "first" },
    element("h1", {}, "Key-value patterns: which one, and what it costs"),
    element("p", { class: "soft" }, describeSetup(results.run)),
    verdict(results.trust),
    avoidList(guide),
    comparison && element("div", { class: "callout" }, changeSummary(comparison)),
    charts.length === 0 ? null : element("h2", {}, "At a glance"),
    chartGrid(charts),
    keyValueComparison(guide) ?? ranking(guide),
    ...(guide.conclusions.hasLoads
      ? [
          element("h2", {}, "Which pattern for which job"),
          element("div", { id: "jobs" }, jobsTable(guide)),
          element("p", { class: "soft" }, figuresNote(guide)),
        ]
      : []),
  );
}

function ranking(guide: Guide): Markup | null {
  const found = rankingTable(guide);
  if (found === null) return null;
  const [first = "", ...others] = found.columns;
  const notes = [found.notes.join(" "), ...quickRunNotes(guide.results.run)];
  return join([
    table(found.title, [first, ...others.map(numericColumn)], found.rows),
    ...notes.map((note) => element("p", { class: "soft" }, note)),
  ]);
}

function describeSetup({ startedAt, target, fingerprint: { cpuModel, cpus } }: Run): string {
  const machine = `one machine that ran the stores, the Worker and the load generator (${cpuModel}, ${cpus} CPUs)`;
  return `Measured on ${target.kind === "remote" ? target.name : machine}, ${startedAt.slice(0, 10)}`;
}

function verdict(trust: Trust): Markup {
  const [judgement = "", ...facts] = trustText(trust).split(" · ");
  const [style, color, sign] = trust.isTrustworthy
    ? ["verdict", "good", "✓"]
    : ["verdict invalid", "bad", trust.isDisturbed ? "!" : "✗"];
  return element(
    "div",
    { class: style },
    paragraph(
      element("b", { class: color }, `${sign} ${judgement}`),
      ...facts.map((fact) => ` · ${fact}`),
    ),
    trust.doubts.length === 0 ? null : list(doubtTexts(trust)),
  );
}

/** Number of patterns to avoid that the first screen shows. The rest are collapsed. */
const VISIBLE_WARNINGS_MAX = 4;

function avoidList(guide: Guide): Markup {
  const { avoid } = guide;
  if (avoid.length === 0) {
    const text = ` ${nothingToAvoidText(guide)}.`;
    return element("div", { class: "callout" }, element("b", {}, "Nothing to avoid:"), text);
  }
  const items = avoid.map(({ pattern, when, reason }) =>
    join([element("b", {}, pattern), `${when === "" ? "" : ` ${when}`}: ${reason}`]),
  );
  const collapsedItems = items.slice(VISIBLE_WARNINGS_MAX);
  return element(
    "div",
    { class: "callout" },
    element("b", { class: "bad" }, "Avoid"),
    list(items.slice(0, VISIBLE_WARNINGS_MAX)),
    collapsedItems.length === 0
      ? null
      : details(`${collapsedItems.length} more`, list(collapsedItems)),
  );
}

/** Inserts the round-trip columns after the response time, which is the first figure. */
const insertRoundTripColumns = (
  [time = "", ...others]: readonly string[],
  distance: readonly string[],
): string[] => [time, ...distance, ...others];

/** Links to the scenario that supports a job's advice, if the run has measured it. */
function evidenceLink(jobId: string, results: Results): Markup | null {
  const { evidence } = JOBS.find(({ id }) => id === jobId) ?? {};
  const found = scenarioTables(results).find(({ id }) => id === evidence);
  if (found === undefined) return null;
  return element("small", {}, "Evidence: ", element("a", { href: `#${found.id}` }, found.title));
}

function jobsTable({ jobs, results, conclusions }: Guide): Markup {
  const names = insertRoundTripColumns(figureNames(conclusions), distanceNames(results));
  const columns = ["I need …", "Use", ...names.map(numericColumn), "Alternative"];
  const rows = jobs.map(({ id, need, take, reason, figures, instead, otherwise }) => [
    need,
    join([
      take === null ? element("b", {}, "nothing") : patternLinks(take),
      element("small", {}, reason),
      evidenceLink(id, results),
      ...instead.map(({ pattern, difference }) =>
        element(
          "small",
          {},
          "Or ",
          patternLinks(pattern),
          `: ${difference} ${distanceText(results, pattern)}`,
        ),
      ),
    ]),
    ...insertRoundTripColumns(figures, distanceFigures(results, take)),
    element("small", {}, otherwise),
  ]);
  return table(null, columns, rows);
}
