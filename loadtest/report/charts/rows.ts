import { axisX, barX, gridX, link, ruleX, text } from "@observablehq/plot";
import { compact } from "../../statistics/format.ts";
import type { Estimate } from "../../statistics/interval.ts";
import { element, join } from "../markup.ts";
import { type Chart, type Drawing, draw, NARROW_WIDTH } from "./draw.ts";

/** One pattern's row in a bar chart. */
export interface Row {
  readonly name: string;
  /** End values of the bar's segments (at most two), in the order of the legend. Empty if nothing was measured. */
  readonly ends: readonly number[];
  readonly interval?: Estimate;
  /** The values as text, shown to the right of the bar. */
  readonly label: string;
}

export const estimateRow = (estimate: Estimate, text: (value: number) => string) => ({
  ends: [estimate.value],
  interval: estimate,
  label: text(estimate.value),
});

const WIDE_WIDTH = 480;
const CHARACTER_PX = 6.9;
const NAME_PX = 160;
const FILLS = ["var(--main)", "var(--second)"];
const AXIS_PX = 24;
const LEGEND_PX = 22;
const NARROW_MARGIN_PX = 5;

/** What the two tones of a bar mean, in the order of `Row.ends`. */
export type Legend = readonly [string, string];

/** The wide drawing shows the names to the left of the bars, and the narrow drawing above them. */
export function rowsChart(
  rows: readonly Row[],
  legend?: Legend,
): Pick<Chart, "alternative" | "wide" | "narrow"> {
  return {
    alternative: rows.map(({ name, label }) => `${name}: ${label}`).join("; "),
    wide: withLegend(drawRows(rows, WIDE_WIDTH, 30), legend, NAME_PX),
    narrow: withLegend(drawRows(rows, NARROW_WIDTH, 40), legend, NARROW_MARGIN_PX),
  };
}

/** Adds the legend above the bars. Plot's own legends are HTML, which a standalone SVG file cannot show. */
function withLegend(bars: Drawing, legend: Legend | undefined, leftPx: number): Drawing {
  if (legend === undefined) return bars;
  const entries = legend.flatMap((label, index) => {
    const x = leftPx + index * (30 + CHARACTER_PX * legend[0].length);
    return [
      element("rect", { x, y: 4, width: 11, height: 11, fill: FILLS[index] }),
      element("text", { x: x + 16, y: 14, "text-anchor": "start" }, label),
    ];
  });
  const below = element("g", { transform: `translate(0,${LEGEND_PX})` }, bars.content);
  return { ...bars, height: bars.height + LEGEND_PX, content: join([...entries, below]) };
}

function drawRows(rows: readonly Row[], width: number, rowPx: number): Drawing {
  const labelPx = 14 + CHARACTER_PX * Math.max(...rows.map(({ label }) => label.length));
  const isNarrow = width === NARROW_WIDTH;
  const [topInsetPx, nameX] = isNarrow ? [17, 4] : [4, -8];
  const order = rows.map((_, index) => index);
  const name = { x: 0, y: (index: number) => index, text: (index: number) => rows[index]?.name };
  const segments = rows.flatMap(({ ends }, y) =>
    ends
      .map((x2, index) => ({ y, x2, fill: FILLS[index] ?? "" }))
      .sort((a, b) => a.x2 - b.x2)
      .map((segment, index, sorted) => ({ ...segment, x1: sorted[index - 1]?.x2 ?? 0 })),
  );
  const intervals = rows.flatMap(({ interval }, y) => (interval ? [{ y, ...interval }] : []));
  const highest = Math.max(1e-9, ...rows.map(rowExtent));
  const shift = (topInsetPx - 4) / 2;
  return draw({
    width,
    height: rows.length * rowPx + AXIS_PX,
    marginLeft: isNarrow ? NARROW_MARGIN_PX : NAME_PX,
    marginRight: labelPx,
    marginTop: 0,
    marginBottom: AXIS_PX,
    x: { domain: [0, highest], type: "linear" },
    y: { domain: order, axis: null, type: "band", padding: 0 },
    marks: [
      gridX({ ticks: 4, stroke: "var(--grid)", strokeOpacity: 1 }),
      axisX({ ticks: 4, tickSize: 0, label: null, tickFormat: compact, fill: "var(--soft)" }),
      barX(segments, {
        x1: "x1",
        x2: "x2",
        y: "y",
        fill: "fill",
        insetTop: topInsetPx + 4,
        insetBottom: 5,
      }),
      link(intervals, { x1: "low", x2: "high", y: "y", dy: shift, stroke: "var(--ink)" }),
      ruleX([0], { stroke: "var(--soft)" }),
      text(order, {
        ...name,
        dx: nameX,
        dy: isNarrow ? -10 : 0,
        textAnchor: isNarrow ? "start" : "end",
      }),
      text(rows, {
        y: (_, index) => index,
        text: "label",
        frameAnchor: "right",
        dx: labelPx - 2,
        dy: shift,
      }),
    ],
  });
}

const rowExtent = ({ ends, interval }: Row): number => Math.max(0, ...ends, interval?.high ?? 0);
