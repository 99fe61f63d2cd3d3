/**
 * @module
 * Draws a violation as an HTML page: one row for each client, one box for each call, contradictory responses in red.
 *
 * Each moment at which a call began or ended is one column, regardless of the time between such moments. A call that
 * took a millisecond therefore stays readable beside one that hung for a minute. Two calls overlapped in time if and
 * only if their boxes share a column.
 */
import type { Operation } from "./history.ts";

/** What both checkers return for a violation. */
export interface Violation<Call, Result> {
  readonly key: string;
  readonly operations: readonly Operation<Call, Result>[];
  readonly reason: string;
}

export interface TimelineLabels<Call, Result> {
  readonly call: (call: Call) => string;
  readonly answer: (answer: Result, call: Call) => string;
  /** The unit of the times, such as `ms`. */
  readonly unit: string;
}

/** The maximum number of other calls on the same key that are drawn for context. */
const NEIGHBOURS_MAX = 24;

/** Returns the whole page, which loads nothing from elsewhere. It also shows the calls of `history` that are nearest in time. */
export function timelinePage<Call, Result>(
  violation: Violation<Call, Result>,
  history: readonly Operation<Call, Result>[],
  labels: TimelineLabels<Call, Result>,
): string {
  const { key, reason } = violation;
  const marked = new Set(violation.operations);
  const drawnOperations = [...marked, ...nearestCalls(violation, history)].toSorted(
    (a, b) => a.startedAt - b.startedAt,
  );
  const times = [...new Set(drawnOperations.flatMap(timesOf))].toSorted((a, b) => a - b);
  const clients = [...new Set(drawnOperations.map(({ client }) => client))];
  const bars = drawnOperations.map((operation) => {
    const row = clients.indexOf(operation.client) + 2;
    return renderBar(operation, { row, times, isMarked: marked.has(operation) }, labels);
  });
  const title = `Key ${key}: these results contradict each other`;
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title)}</title><style>${CSS}</style></head>
<body><h1>${escapeHtml(title)}</h1>
<p>${escapeHtml(reason)}.</p>
<p>At least one of the red results is wrong. Each row is a client, each box a call: it begins where the call was sent and
ends where its response arrived. Calls that share a column ran at the same time, so they may have taken effect in either order.</p>
<div class="scroll" tabindex="0"><div class="chart" style="--columns:${times.length};--rows:${clients.length + 1}">
${times.map((time, index) => renderTimeLabel(time - (times[0] ?? time), index, labels.unit)).join("\n")}
${clients.map((client, index) => `<div class="client" style="grid-row:${index + 2}">${escapeHtml(client)}</div>`).join("\n")}
${bars.join("\n")}
</div></div>
<p class="legend"><span class="call marked">results that contradict each other</span>
<span class="call">other calls at that time</span>
<span class="call open">outcome unknown: the call may take effect at any later time, or never</span></p>
<p class="legend">Times count from the first call shown. Columns are in order of time; their width does not show duration.</p>
</body></html>
`;
}

const timesOf = ({ startedAt, ended }: Operation<unknown, unknown>): readonly number[] =>
  ended === null ? [startedAt] : [startedAt, ended.at];

/** The calls on the same key that began or ended nearest to those of the violation. */
function nearestCalls<Call, Result>(
  { key, operations }: Violation<Call, Result>,
  history: readonly Operation<Call, Result>[],
): readonly Operation<Call, Result>[] {
  const instants = operations.flatMap(timesOf);
  const distance = (operation: Operation<Call, Result>) =>
    Math.min(
      ...timesOf(operation).flatMap((time) => instants.map((other) => Math.abs(time - other))),
    );
  return history
    .filter((operation) => operation.key === key && !operations.includes(operation))
    .map((operation) => ({ operation, distance: distance(operation) }))
    .toSorted((a, b) => a.distance - b.distance)
    .slice(0, NEIGHBOURS_MAX)
    .map(({ operation }) => operation);
}

interface BarLayout {
  readonly row: number;
  readonly times: readonly number[];
  readonly isMarked: boolean;
}

function renderBar<Call, Result>(
  { call, startedAt, ended }: Operation<Call, Result>,
  { row, times, isMarked }: BarLayout,
  labels: TimelineLabels<Call, Result>,
): string {
  const from = times.indexOf(startedAt) + 2;
  const to = ended === null ? -1 : times.indexOf(ended.at) + 3;
  const classes = ["call", ...(isMarked ? ["marked"] : []), ...(ended === null ? ["open"] : [])];
  const answer = ended === null ? "outcome unknown" : labels.answer(ended.answer, call);
  return `<div class="${classes.join(" ")}" style="grid-area:${row}/${from}/auto/${to}"><b>${escapeHtml(labels.call(call))}</b> ${escapeHtml(answer)}</div>`;
}

const renderTimeLabel = (sinceFirst: number, index: number, unit: string): string =>
  `<div class="time" style="grid-column:${index + 2}">${+sinceFirst.toFixed(3)} ${escapeHtml(unit)}</div>`;

const escapeHtml = (text: string): string =>
  text
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll('"', "&quot;");

const CSS = [
  ":root{color-scheme:light dark;--paper:#fff;--ink:#1c2128;--soft:#57606a;--grid:#dfe3e8;--panel:#eef1f4;--bad:#b3261e;--bad-panel:#fbe4e2}",
  "@media(prefers-color-scheme:dark){:root{--paper:#0d1117;--ink:#e6edf3;--soft:#9aa5b1;--grid:#30363d;--panel:#21262d;--bad:#ff7b72;--bad-panel:#4a1d1b}}",
  "body{margin:0 auto;max-width:72rem;padding:2rem 1.25rem 4rem;background:var(--paper);color:var(--ink);font:16px/1.5 system-ui,sans-serif}",
  "h1{font-size:1.5rem;line-height:1.2;margin:0 0 .5rem}",
  ".scroll{overflow-x:auto;margin:1.5rem 0}",
  ".scroll:focus-visible{outline:2px solid var(--soft)}",
  ".chart{display:grid;grid-template-columns:max-content repeat(var(--columns),minmax(5.5rem,1fr));grid-template-rows:1.4rem;row-gap:.4rem;font-size:.85rem;line-height:1.3}",
  ".time{grid-row:1/span var(--rows);color:var(--soft);border-left:1px solid var(--grid);padding:0 .4rem .4rem;white-space:nowrap}",
  ".client{grid-column:1;position:sticky;left:0;background:var(--paper);padding:.4rem 1rem .4rem 0;font-weight:600}",
  ".call{border:1px solid var(--soft);border-radius:.3rem;background:var(--panel);padding:.35rem .5rem;margin:0 .25rem;overflow-wrap:anywhere}",
  ".marked{border:2px solid var(--bad);background:var(--bad-panel)}",
  ".open{border-right:0;border-radius:.3rem 0 0 .3rem;border-style:dashed;margin-right:0}",
  ".legend .call{display:inline-block;line-height:1.3}",
  ".legend{color:var(--soft);font-size:.85rem;line-height:2.2}",
].join("\n");
