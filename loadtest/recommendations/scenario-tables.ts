/** @module The scenarios' figures as tables of plain text, which the report, the terminal and the summary each render. */
import type { PatternId } from "../../shared/patterns.ts";
import { type HotKeyResult, withVariants } from "../scenarios/hot-key/results.ts";
import type { OutageFault } from "../scenarios/outage/record.ts";
import { type OutageResult, SLOW_MS, subjectName } from "../scenarios/outage/results.ts";
import {
  compact,
  formatInteger,
  ms,
  percentText,
  roughRateText,
  timeText,
} from "../statistics/format.ts";
import { type Estimate, intervalsText } from "../statistics/interval.ts";
import { defaultPasses } from "../statistics/outage-summary.ts";
import type { Results } from "../statistics/results.ts";
import { LIST } from "./conclusion-texts.ts";
import { NOT_MEASURED, outageEffects } from "./outage-effects.ts";
import { KEY_VALUE_GUARANTEES } from "./use-cases.ts";

export interface TextTable {
  readonly id: string;
  readonly title: string;
  readonly columns: readonly string[];
  /** The first cell of a row names a pattern. */
  readonly rows: readonly (readonly string[])[];
  readonly notes: readonly string[];
}

export const FAULT_TEXTS: Readonly<Record<OutageFault, string>> = {
  kill: "a database is killed and restarted",
  hang: "a database hangs",
  wipe: "a database comes back empty",
  reset: "a Durable Object is reset in the middle of writes",
};

export const OUTAGE_COLUMNS = { down: "Database is down", dataLoss: "It loses its data" } as const;

interface Measured {
  readonly isMachineBusy: boolean;
}

const markIfBusy = ({ isMachineBusy }: Measured, text: string): string =>
  isMachineBusy ? `${text}*` : text;

const busyNote = (results: readonly Measured[]): string[] =>
  results.some(({ isMachineBusy }) => isMachineBusy)
    ? [
        "An asterisk marks a busy machine: times and failed calls may be too high, and are not ranked. Lost writes, wrong results, round trips and prices still hold.",
      ]
    : [];

const priceText = (usd: number | null): string => (usd === null ? "–" : `$${usd.toFixed(2)}`);

/** Postgres is billed by time, so the price of a call leaves it out. */
export const callPriceText = (id: PatternId, usd: number | null): string =>
  `${priceText(usd)}${id === "cache-aside" ? " + Postgres" : ""}`;

/** A pattern's headline figure in each scenario, or `null` where it was not measured. */
function headlineFigures(results: Results, id: PatternId) {
  const distance = results.scenarios.distance.find(({ pattern }) => pattern === id);
  const hot = results.scenarios.hotKey.find(({ pattern }) => pattern === id);
  const passes = defaultPasses(results, id);
  const effects = passes.length === 0 ? null : outageEffects(passes);
  return {
    time: distance
      ? markIfBusy(
          distance,
          `${ms(distance.near.meanMs.value)} / ${timeText(distance.far.meanMs.value)}`,
        )
      : null,
    outage: effects && `${effects.database}: ${effects.down}`,
    dataLoss: effects?.dataLoss ?? null,
    hotKey: hot
      ? [
          roughRateText(hot.perSecond.value),
          ...(hot.failedCalls === 0
            ? []
            : [`${percentText(hot.failedCalls / (hot.failedCalls + hot.updates))} failed`]),
          ...(hot.lostUpdates === 0 ? [] : [`${formatInteger(hot.lostUpdates)} lost`]),
        ].join(", ")
      : null,
    price: distance ? callPriceText(id, distance.usdPerMillion) : null,
  };
}

/** Compares the patterns that can replace each other. Returns `null` if no scenario measured one of them. */
export function keyValueTable(results: Results): TextTable | null {
  const { distance, hotKey, outage } = results.scenarios;
  const measured = KEY_VALUE_GUARANTEES.filter(([id]) =>
    results.patterns.some(({ pattern }) => pattern.id === id),
  ).map(([id, guarantee]) => ({ id, guarantee, ...headlineFigures(results, id) }));
  const columns = (
    [
      [
        "time",
        `Nearby / ${distance[0]?.delayMs} ms away`,
        "Times are means for one caller, with 80% reads and 20% writes. The distance is a delay added to each call to a database or Durable Object.",
      ],
      ["outage", OUTAGE_COLUMNS.down, downNote(outage)],
      ["dataLoss", OUTAGE_COLUMNS.dataLoss, DATA_LOSS_NOTE],
      [
        "hotKey",
        "Hot key, with update",
        `The hot key is a counter that ${hotKey[0]?.callers} callers in ${hotKey[0]?.isolates} isolates update at once, ${hotKey[0]?.delayMs} ms from the stores. To avoid their conflicts, use kv.store().increment.`,
      ],
      [
        "price",
        "Price per million",
        "Prices are the pay-as-you-go list prices of Cloudflare and Upstash.",
      ],
    ] as const
  ).filter(([figure]) => measured.some((one) => one[figure] !== null));
  if (columns.length === 0) return null;
  return {
    id: "key-value",
    title: "The key-value patterns, on one workload",
    columns: ["Pattern", ...columns.map(([, name]) => name), "Guarantee"],
    rows: measured.map((one) => [
      one.id,
      ...columns.map(([figure]) => one[figure] ?? NOT_MEASURED),
      one.guarantee,
    ]),
    notes: [...columns.map(([, , note]) => note), ...busyNote([...outage, ...distance])],
  };
}

function downNote(passes: readonly OutageResult[]): string {
  const hang = passes.find(({ fault }) => fault === "hang");
  const length = hang ? ` for ${timeText(hang.faultEndMs - hang.faultStartMs)}` : "";
  return `A database that is down is dead or hangs${length}, whichever is worse. Percentages are of the calls during the fault.`;
}

const DATA_LOSS_NOTE = "A database that loses its data is killed, and restarts empty.";

export const scenarioTables = (results: Results): TextTable[] =>
  [
    outageTable(results),
    faultsTable(results),
    distanceTable(results),
    ...hotKeyTables(results),
  ].filter(({ rows }) => rows.length > 0);

/** Writes one sentence for each distinct text, naming the patterns to which it applies. */
function groupByText<Item extends Pick<OutageResult, "pattern" | "variant">>(
  items: readonly Item[],
  textOf: (item: Item) => string | null,
  nameOf: (item: Item) => string = subjectName,
): string[] {
  return [...Map.groupBy(items, textOf)].flatMap(([text, group]) =>
    text === null ? [] : `${LIST.format(new Set(group.map(nameOf)))}: ${text}`,
  );
}

const normalText = ({ normalAfterMs }: OutageResult): string =>
  normalAfterMs === null ? "not yet" : normalAfterMs === 0 ? "unaffected" : timeText(normalAfterMs);

/** Has a row for each pattern, followed by those of its variants. */
function outageTable({ patterns, scenarios: { outage } }: Results): TextTable {
  const names = patterns.flatMap(({ pattern: { id } }) =>
    outage.filter(({ pattern }) => pattern === id).map(subjectName),
  );
  return {
    id: "outage",
    title: "A database fails",
    columns: ["Pattern", "Database", OUTAGE_COLUMNS.down, OUTAGE_COLUMNS.dataLoss],
    rows: [...new Set(names)].map((name) => {
      const effects = outageEffects(outage.filter((one) => subjectName(one) === name));
      return [name, effects.database, effects.down, effects.dataLoss];
    }),
    notes: [
      `${downNote(outage)} ${DATA_LOSS_NOTE}`,
      ...groupByText(outage, ({ note }) => note),
      ...busyNote(outage),
    ],
  };
}

function faultsTable({ scenarios: { outage } }: Results): TextTable {
  const faults = [...new Set(outage.map(({ fault }) => `${FAULT_TEXTS[fault]} (${fault})`))];
  return {
    id: "faults",
    title: "The calls during each fault",
    columns: [
      "Pattern",
      "Fault",
      "Failed",
      "Slow",
      "Slowest success",
      "Normal after",
      "Lost writes",
    ],
    rows: outage.map((one) => [
      subjectName(one),
      markIfBusy(one, one.fault),
      percentText(one.failedShare),
      percentText(one.disturbedShare - one.failedShare),
      one.slowestSuccessMs === null ? "–" : timeText(one.slowestSuccessMs),
      normalText(one),
      one.lostWrites === null
        ? "unknown"
        : one.checkedWrites === 0
          ? "–"
          : `${formatInteger(one.lostWrites)} of ${formatInteger(one.checkedWrites)}`,
    ]),
    notes: [
      `Under a steady rate of calls, ${LIST.format(faults)}. Each fault is measured once. A call's time includes the client's retries. Failed and slow calls are shares of those sent during the fault, and a slow one takes ${SLOW_MS} ms longer than usual. The time until service is normal counts from the start of the fault.`,
      ...groupByText(outage, ({ perSecond }) => `${compact(perSecond)} calls per second.`),
      ...busyNote(outage),
    ],
  };
}

const timeOrDash = (time: Estimate | null): string => (time === null ? "–" : timeText(time.value));

const withRange = ({ value, low, high }: Estimate, text: (value: number) => string): string =>
  `${text(value)} (${text(low)}–${text(high)})`;

function distanceTable({ scenarios: { distance } }: Results): TextTable {
  const common = distance.filter((one) => one.isCommonWorkload).map(({ pattern }) => pattern);
  const own = distance.filter((one) => !one.isCommonWorkload).map(({ pattern }) => pattern);
  return {
    id: "distance",
    title: `The stores are ${distance[0]?.delayMs} ms away`,
    columns: ["Pattern", "Nearby", "Far, ms", "Far read", "Far write", "Round trips", "Price"],
    rows: distance.map((one) => [
      one.pattern,
      ...[
        timeText(one.near.meanMs.value),
        withRange(one.far.meanMs, ms),
        timeOrDash(one.far.readMs),
        timeOrDash(one.far.writeMs),
      ].map((time) => markIfBusy(one, time)),
      [one.roundTrips.read, one.roundTrips.write]
        .map((trips) => trips?.toFixed(2) ?? "–")
        .join(" / "),
      priceText(one.usdPerMillion),
    ]),
    notes: [
      "Times are means for one caller, with 95% intervals in parentheses, which assume a typical variation between Worker processes. Round trips are per read / write, and prices per million requests.",
      common.length > 0 && `On the ring's workload: ${LIST.format(common)}.`,
      own.length > 0 && `On a workload of their own, and so not comparable: ${LIST.format(own)}.`,
      ...busyNote(distance),
    ].filter((note) => note !== false),
  };
}

const hotKeyName = ({ pattern, method }: HotKeyResult): string =>
  method ? `${pattern} (${method})` : pattern;

const hotKeyCells = (results: readonly HotKeyResult[]): Pick<TextTable, "columns" | "rows"> => ({
  columns: ["Pattern", "Updates/s", "Longest wait", "Failed calls", "Contention", "Lost updates"],
  rows: results.map((one) => [
    hotKeyName(one),
    withRange(one.perSecond, compact),
    timeText(one.longestWaitMs),
    formatInteger(one.failedCalls),
    formatInteger(one.conflicts),
    `${formatInteger(one.lostUpdates)} of ${formatInteger(one.updates)}`,
  ]),
});

/** The name of the scenario in its chart, its table and the links to it. */
export const hotKeyTitle = ({ scenarios }: Results): string =>
  `Hot key, ${scenarios.hotKey[0]?.callers} callers`;

function hotKeyTables(results: Results): TextTable[] {
  const { hotKey } = results.scenarios;
  if (hotKey[0] === undefined) return [];
  const { isolates, delayMs } = hotKey[0];
  const all = hotKey.flatMap(withVariants);
  const sharing = all.filter(({ isSpread }) => !isSpread);
  return [
    {
      id: "hot-key",
      title: hotKeyTitle(results),
      ...hotKeyCells(sharing),
      notes: [
        `The callers run in ${isolates} isolates, ${delayMs} ms from the stores. Parentheses give ${intervalsText(all.map(({ perSecond }) => perSecond))}.`,
        ...groupByText(
          sharing,
          (one) => `each caller ${one.operation}. Contention counts ${one.conflictLabel}.`,
          hotKeyName,
        ),
      ],
    },
    {
      id: "hot-key-spread",
      title: "The same, with one caller per isolate",
      ...hotKeyCells(all.filter(({ isSpread }) => isSpread)),
      notes: ["Updates share a write only within an isolate, so here each one needs its own."],
    },
  ];
}
