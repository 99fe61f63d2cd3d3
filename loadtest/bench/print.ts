import type { Estimate } from "../numbers/interval.ts";
import type { RowResult } from "./measure-row.ts";
import type { Noise } from "./noise.ts";
import { RATIO_MIN } from "./ratio.ts";

/** The results of all rows as a table, with an explanation of its columns. */
export function benchText(rows: readonly RowResult[]): string {
  const head = [
    "operation",
    "ratio (95 % interval)",
    "verdict",
    "Worker",
    "baseline",
    "store requests",
    "Worker CPU",
    "baseline CPU",
  ];
  const lines = rows.map((row) => [
    row.id,
    ratioText(row.ratio),
    row.fault === null ? row.judgement : "INVALID",
    `${Math.round(row.pattern)}/s`,
    `${Math.round(row.baseline)}/s`,
    `${row.requestsPinned} (${row.requestsCounted === null ? "not counted" : row.requestsCounted.toFixed(3)})`,
    `${row.patternCpuUs.toFixed(0)} µs`,
    `${row.baselineCpuUs.toFixed(0)} µs`,
  ]);
  const widths = head.map((_, place) =>
    Math.max(...[head, ...lines].map((line) => line[place]?.length ?? 0)),
  );
  const text = [head, ...lines].map((line) =>
    `  ${line.map((cell, place) => cell.padEnd(widths[place] ?? 0)).join("  ")}`.trimEnd(),
  );
  const faults = rows.flatMap((row) =>
    row.fault === null ? [] : [`  ${row.id} is INVALID: ${row.fault}`],
  );
  const others = rows
    .filter(({ ratioMin }) => ratioMin !== RATIO_MIN)
    .map(({ id, ratioMin }) => `; for ${id} ${ratioMin}`);
  return [
    ...text,
    ...faults,
    "",
    "  ratio: throughput of the Worker divided by that of its baseline",
    `  verdict: "meets" if the whole interval is at least ${RATIO_MIN}${others.join("")}; "misses" if all of it is below; else "unclear": use more --pairs`,
    "  store requests: allowed for each request (counted by the stores, with background work)",
    "  CPU: time of workerd for each request",
  ].join("\n");
}

export function noiseText(id: string, { ratio, fault }: Noise): string {
  const verdict = fault === null ? "" : `\n  INVALID BENCH, ignore all rows: ${fault}`;
  return `\n  noise check (${id}): baseline against itself ${ratioText(ratio)}${verdict}\n`;
}

const ratioText = ({ value, low, high }: Estimate): string =>
  `${value.toFixed(3)} (${low.toFixed(3)} to ${high.toFixed(3)})`;
