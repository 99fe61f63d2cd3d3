/**
 * @module
 * The parts of the results page and of the README that say which pattern to choose. Like the rest of `results-page.ts`,
 * they are generated from the example run, and every sentence cites one of its figures or a guarantee.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { choices, entriesRange, LIST } from "../recommendations/conclusion-texts.ts";
import {
  type Conclusions,
  drawConclusions,
  type Entry,
  type Measure,
} from "../recommendations/conclusions.ts";
import { headlineFigures, keyValueTable, priceText } from "../recommendations/scenario-tables.ts";
import { JOBS, KEY_VALUE_PATTERNS, REPLICATED_PATTERNS } from "../recommendations/use-cases.ts";
import { compact, formatInteger, ms, timeText } from "../statistics/format.ts";
import type { Results } from "../statistics/results.ts";
import { SDK_NAME } from "../statistics/sdk-comparison.ts";
import { required, table } from "./results-page.ts";

const link = (id: string): string => `[${id}](../functions/${id}/README.md)`;

const find = <Item extends { readonly pattern: PatternId }>(
  items: readonly Item[],
  id: PatternId,
) =>
  required(
    items.find(({ pattern }) => pattern === id),
    `scenario for ${id}`,
  );

/** Keeps a number and its unit on one line in a narrow table cell. */
const keepUnits = (text: string): string => text.replace(/(?<=\d) (?=ms\b|s\b|%)/g, "&nbsp;");

const ids = (entries: readonly Entry[]): PatternId[] => entries.map(({ pattern }) => pattern);

export function readmeBlocks(results: Results): Record<string, string> {
  const found = choices(drawConclusions(results), results);
  required(found[2], "result for each scenario");
  return { findings: found.map(({ label, text }) => `- **${label}:** ${text}`).join("\n") };
}

export function guideBlocks(results: Results): Record<string, string> {
  const conclusions = drawConclusions(results);
  const { columns, rows, notes } = required(keyValueTable(results), "scenarios");
  const linked = rows.map(([id = "", ...cells]) => [link(id), ...cells.map(keepUnits)]);
  const advice = choices(conclusions, results).map(
    ({ label, text, measure }) =>
      `- **${label}:** ${[text, ...qualify(measure, conclusions, results)].join(" ")}`,
  );
  return {
    "key-value": `${table(columns, linked)}\n\n${notes.join(" ")}`,
    choices: advice.join("\n"),
    others: otherPatterns(results),
    guide: selectionGuide(conclusions, results),
  };
}

/** Adds what breaks a tie, and what to choose if the winner does not survive the loss of a database. */
function qualify(measure: Measure, { standing }: Conclusions, results: Results): string[] {
  const { scenarios } = results;
  if (measure === "outage") {
    const figures = standing(measure, REPLICATED_PATTERNS).entries.map(
      ({ pattern, estimate }) =>
        `${pattern} took up to ${timeText(estimate.value)} and costs ${headlineFigures(results, pattern).price}`,
    );
    return [
      `${figures.join("; ")}.`,
      "Change the balance with `update`, which never loses a concurrent change. Both are atomic for one key only, so a transfer needs a Postgres transaction or [a batch of bloom-sstable](../functions/bloom-sstable/README.md#write-several-keys-atomically).",
    ];
  }
  const best = ids(standing(measure, KEY_VALUE_PATTERNS).best);
  const price = (id: PatternId) => find(scenarios.distance, id).usdPerMillion ?? Infinity;
  // The price of cache-aside lacks its Postgres bill.
  const [cheapest] = best
    .filter((id) => id !== "cache-aside")
    .toSorted((a, b) => price(a) - price(b));
  const first = cheapest ?? required(best[0], `best pattern by ${measure}`);
  const { longestWaitMs } = find(scenarios.hotKey, first);
  const { readMs, writeMs } = find(scenarios.distance, first).far;
  const detail =
    measure === "hotKey"
      ? `no caller waited over ${timeText(longestWaitMs)}`
      : `a read took ${timeText(required(readMs, "reads").value)} and a write ${timeText(required(writeMs, "writes").value)}`;
  const safe = standing(measure, REPLICATED_PATTERNS).best;
  return [
    best.length > 1
      ? `Of these, ${first} costs least (${priceText(price(first))}), and ${detail}.`
      : `With it, ${detail}.`,
    ...(REPLICATED_PATTERNS.includes(first)
      ? []
      : [
          `For data replicated across databases, choose ${ids(safe).join(" or ")} (${entriesRange(measure, safe)}).`,
        ]),
  ];
}

function otherPatterns(results: Results): string {
  const [ours, sdk] = results.limiters.map(({ meanMs }) => timeText(meanMs.value));
  const others = JOBS.flatMap(({ patterns, otherwise }) =>
    patterns.flatMap(([id]) => (KEY_VALUE_PATTERNS.includes(id) ? [] : { id, otherwise })),
  );
  const rows = others.map(({ id }) => {
    const { price, outage, dataLoss, hotKey } = headlineFigures(results, id);
    const { near, far } = find(results.scenarios.distance, id);
    const times = `${ms(near.meanMs.value)} / ${timeText(far.meanMs.value)}`;
    return [
      link(id),
      ...[times, outage, dataLoss, hotKey, price].map((cell) => keepUnits(cell ?? "–")),
    ];
  });
  const alternatives = others.map(({ id, otherwise }) => {
    const measured =
      id === "rate-limiting" ? ` \`${SDK_NAME}\` took ${sdk} per check, and ours ${ours}.` : "";
    return `- **Instead of ${id}:** ${otherwise}${measured}`;
  });
  const columns = [
    "Pattern",
    "Nearby / far",
    "Database is down",
    "It loses its data",
    "Hot key",
    "Price per million",
  ];
  return `${table(columns, rows)}\n\n${alternatives.join("\n")}`;
}

/** The article's five needs. */
function selectionGuide({ standing }: Conclusions, results: Results): string {
  const best = (measure: Measure, unit: string) => {
    const { best: entries, pairs } = standing(measure);
    const names = `${entries.length > 1 ? "a tie between " : ""}${LIST.format(ids(entries))}`;
    return `${pairs.length === 0 ? "no clear winner" : names}, with ${unit} of ${entriesRange(measure, entries)}`;
  };
  const outage = (id: PatternId) => `${id} (${headlineFigures(results, id).outage})`;
  const meanMs = (id: PatternId) => entriesRange("mean", standing("mean", [id]).entries);
  const lock = find(results.scenarios.hotKey, "distributed-lock");
  return [
    `**Throughput:** ${best("capacity", "a peak")}.`,
    `**Strong consistency:** ${REPLICATED_PATTERNS.map(outage).join(" and ")} keep each key linearizable when one of three databases fails.`,
    `**Stable latency:** ${best("longP99", "a P99")} over 50,000 requests.`,
    `**Coordination:** coordinator-ring (${meanMs("coordinator-ring")}) holds linearizable state that clients can watch. line-streams (${meanMs("line-streams")}) delivers each message to a group of workers at least once.`,
    `**Mutual exclusion:** distributed-lock guarantees one holder at a time, with fencing tokens. With ${formatInteger(lock.callers)} callers queuing, it granted ${compact(lock.perSecond.value)} locks per second, and the longest wait was ${timeText(lock.longestWaitMs)}.`,
  ]
    .map((item) => `- ${item}`)
    .join("\n");
}
