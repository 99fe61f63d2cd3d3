/** @module `summary.csv`: one row for each pattern, for spreadsheets. */
import type { PatternSummary, Summary } from "./summary-json.ts";

type Cell = string | number | boolean | null;

/** Rows end with CRLF (RFC 4180). */
const ROW_END = "\r\n";

const COLUMNS: Readonly<Record<string, (pattern: PatternSummary, summary: Summary) => Cell>> = {
  run: (_, { run }) => run,
  target: (_, { target }) => target,
  pattern: ({ pattern }) => pattern,
  ok: ({ ok }) => ok,
  callers: ({ callers }) => callers,
  mean_ms: ({ meanMs }) => meanMs?.value ?? null,
  p50_ms: ({ p50Ms }) => p50Ms,
  p95_ms: ({ p95Ms }) => p95Ms,
  p99_ms: ({ p99Ms }) => p99Ms,
  capacity_per_second: ({ capacityPerSecond }) => capacityPerSecond?.value ?? null,
  p99_at_work_ms: ({ p99AtWorkMs }) => p99AtWorkMs,
  answers: ({ answers }) => answers,
  wrong_answers: ({ wrongAnswers }) => wrongAnswers,
  usd_per_million: ({ usdPerMillion }) => usdPerMillion,
  longest_outage_ms: ({ longestOutageMs }) => longestOutageMs,
  avoid: ({ pattern }, { avoid }) =>
    avoid
      .filter((one) => one.pattern === pattern)
      .map(({ when, reason }) => [when, reason].filter((text) => text !== "").join(": "))
      .join("; "),
};

export function summaryCsv(summary: Summary): string {
  const rows: Cell[][] = [
    Object.keys(COLUMNS),
    ...summary.patterns.map((pattern) =>
      Object.values(COLUMNS).map((cellOf) => cellOf(pattern, summary)),
    ),
  ];
  return rows.map((row) => row.map(csvCell).join(",") + ROW_END).join("");
}

/**
 * A text that a spreadsheet would take for a formula gets an apostrophe, which makes it text (OWASP, "CSV injection"). Numbers
 * stay numbers, negative ones too.
 */
export function csvCell(cell: Cell): string {
  if (typeof cell !== "string") return cell === null ? "" : String(cell);
  const text = /^[=+\-@\t\r]/.test(cell) ? `'${cell}` : cell;
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
