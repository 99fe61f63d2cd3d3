/**
 * @module
 * The tables of the results page, `loadtest/README.md`, and of `method.md`. They come from the published run. The
 * advice around them is written by hand, and `published-advice.test.ts` checks it against the same run.
 */
import { dollarsPerMillion } from "../../local/cli/costs/docs-table.ts";
import { readRecordedCounts } from "../../local/cli/costs/recorded-counts.ts";
import type { PatternId } from "../../shared/patterns.ts";
import { scenarioTables } from "../recommendations/scenario-tables.ts";
import { throughputTables } from "../recommendations/throughput-tables.ts";
import { KEY_VALUE_PATTERNS } from "../recommendations/use-cases.ts";
import { type HotKeyResult, withVariants } from "../scenarios/hot-key/results.ts";
import { percent, roughRateText, roughTimeText, twoDigits } from "../statistics/format.ts";
import { sumBy } from "../statistics/load-numbers.ts";
import type { PatternResult, Results } from "../statistics/results.ts";
import { correctedMeanMs } from "./drift.ts";
import { markdownTable } from "./markdown-table.ts";

/** Returns each table by the name in its marker comment. */
export function resultsPageBlocks(results: Results): Record<string, string> {
  const others = results.patterns
    .map(({ pattern }) => pattern.id)
    .filter((id) => !KEY_VALUE_PATTERNS.includes(id));
  const outage = required(
    scenarioTables(results).find(({ id }) => id === "outage"),
    "outage scenario",
  );
  const overload = throughputTables(results).find(({ id }) => id === "overload");
  return {
    "key-value": overviewTable(KEY_VALUE_PATTERNS, results),
    others: overviewTable(others, results),
    outage: markdownTable(outage.columns, outage.rows),
    figures: tiersTable(results),
    throughput: ratesTable(results),
    overload: overload ? markdownTable(overload.columns, overload.rows, isFigure) : "",
  };
}

export const labPageBlocks = ({ patterns }: Results): Record<string, string> => ({
  workloads: markdownTable(
    ["Pattern", "Workload"],
    patterns.map(({ pattern }) => [pattern.id, pattern.workload]),
  ),
});

const isFigure = (column: number): boolean => column > 0;

const rateCell = (perSecond: number | undefined): string =>
  perSecond === undefined ? "–" : roughRateText(perSecond);

/** A range, if the pattern also ran with one caller per isolate. */
function busyKeyCell(result: HotKeyResult | undefined): string {
  const spread = result && withVariants(result).find(({ isSpread, method }) => isSpread && !method);
  return `${spread ? `${twoDigits(spread.perSecond.value)}–` : ""}${rateCell(result?.perSecond.value)}`;
}

const trendCell = (values: readonly number[]): string =>
  values.map(twoDigits).join("&nbsp;→&nbsp;");

/** What users of a pattern count, and the operations in `docs/costs.md` that add up to one of them. */
const PRICED_UNITS: Partial<Record<PatternId, readonly [unit: string, ...operations: string[]]>> = {
  "distributed-lock": ["locks taken and released", "kv.lock, without Redis"],
  "rate-limiting": ["checks", "check, without Redis"],
  "session-store": ["session reads", "read"],
  leaderboard: ["scores submitted", "submit a score"],
  "line-streams": ["messages sent and handled", "send a message", "receive and acknowledge one"],
};

/** The patterns that need no Redis, but use it in the lab. */
const MEASURED_SETUPS: Partial<Record<PatternId, readonly [setup: string, operation: string]>> = {
  "distributed-lock": ["three Redis nodes", "kv.lock, three nodes"],
  "rate-limiting": ["Redis", "check"],
};

function priceCell(id: PatternId, usdPerMillionCalls: number): string {
  const [unit, ...operations] = PRICED_UNITS[id] ?? [];
  if (unit === undefined) {
    const usd = Number(usdPerMillionCalls.toPrecision(2));
    return `$${usd.toFixed(usd < 10 ? 2 : 0)}${id === "cache-aside" ? " + Postgres" : ""}`;
  }
  const counts = readRecordedCounts()[id];
  const price = (names: readonly string[]) =>
    `$${sumBy(names, (name) => dollarsPerMillion(required(counts?.[name], name))).toFixed(2)}`;
  const cell = `${unit}: ${price(operations)}`;
  const [setup, operation] = MEASURED_SETUPS[id] ?? [];
  return operation === undefined ? cell : `${cell}, or ${price([operation])} on ${setup}`;
}

function overviewTable(ids: readonly PatternId[], { scenarios }: Results): string {
  const rows = ids.map((id) => {
    const { far, usdPerMillion } = required(
      scenarios.distance.find(({ pattern }) => pattern === id),
      "distance scenario",
    );
    return [
      `[${id}](../functions/${id}/README.md)`,
      roughTimeText(far.meanMs.value),
      busyKeyCell(scenarios.hotKey.find(({ pattern }) => pattern === id)),
      priceCell(id, required(usdPerMillion, "prices")),
    ];
  });
  return markdownTable(
    ["Pattern", "Mean time", "Contended key", "Price per million"],
    rows,
    isFigure,
  );
}

function tiersTable({ patterns }: Results): string {
  const rows = patterns.map((result) => [
    result.pattern.id,
    trendCell(result.response.map(correctedMeanMs)),
    twoDigits(required(heavyTier(result).p99Ms, "P99").value),
  ]);
  return markdownTable(["Pattern", "Mean by tier, ms", "P99 of 50,000, ms"], rows, isFigure);
}

function ratesTable({ patterns }: Results): string {
  const rows = patterns.map(({ pattern, capacity, sustained }) => {
    const { limitMs, generatorCpuShare } = capacity?.atPeak ?? {};
    return [
      pattern.id,
      rateCell(capacity?.perSecond?.value),
      limitMs ? twoDigits(limitMs) : "–",
      generatorCpuShare ? percent(generatorCpuShare) : "–",
      rateCell(sustained?.perSecond),
    ];
  });
  return markdownTable(
    ["Pattern", "Peak", "P99 at the peak, ms", "Generator's CPU", "Sustained"],
    rows,
    isFigure,
  );
}

const heavyTier = ({ response }: PatternResult) =>
  required(
    response.find(({ tier }) => tier === "heavy"),
    "heavy tier",
  );

function required<Value>(value: Value | null | undefined, name: string): Value {
  if (value !== null && value !== undefined) return value;
  throw new Error(
    `The published run has no ${name}. Measure it with: npm run lab -- --tier all --scenario all`,
  );
}
