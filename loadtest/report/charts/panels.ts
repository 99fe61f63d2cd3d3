import {
  axisX,
  axisY,
  dot,
  frame,
  gridY,
  line,
  ruleY,
  type ScaleOptions,
  text,
} from "@observablehq/plot";
import { compact } from "../../statistics/format.ts";
import { type Chart, type Drawing, draw, NARROW_WIDTH } from "./draw.ts";

/** One pattern's panel in a grid of small charts that share the same axes. */
export interface Panel {
  readonly name: string;
  /** The panel's key figure, as text. */
  readonly note: string;
  readonly lines: readonly Line[];
}

export interface Line {
  readonly style: "main" | "second" | "ink" | "reference";
  readonly points: readonly Point[];
}

export interface Point {
  /** One of the `steps` of the axis. */
  readonly step: string;
  readonly value: number;
  /** Whether the run's limit was missed at this point, which is then drawn as a hollow dot. */
  readonly isBroken?: boolean;
}

export interface Axes {
  readonly steps: readonly string[];
  /** Label of the x-axis, such as `callers`. */
  readonly stepLabel: string;
  readonly isLogarithmic?: boolean;
  /** Value at which to draw a horizontal line across every panel. */
  readonly limit?: number;
}

const WIDE_WIDTH = 840;
const PANEL_PX = 132;
const LOG_AXIS_TICKS = [0.1, 1, 10, 100, 1_000, 10_000, 100_000];
const [TOP_PX, BOTTOM_PX] = [34, 34];

export function panelsChart(
  panels: readonly Panel[],
  axes: Axes,
): Pick<Chart, "alternative" | "hasArticleLines" | "wide" | "narrow"> {
  const lines = panels.flatMap((panel) => panel.lines);
  const hasArticleLines = lines.some(
    ({ style, points }) => style === "reference" && points.length > 0,
  );
  return {
    alternative: panels.map(({ name, note }) => `${name}: ${note}`).join("; "),
    hasArticleLines,
    wide: drawPanels(panels, axes, WIDE_WIDTH, 5),
    narrow: drawPanels(panels, axes, NARROW_WIDTH, 2),
  };
}

function drawPanels(
  panels: readonly Panel[],
  axes: Axes,
  width: number,
  columnsMax: number,
): Drawing {
  const columns = Math.min(columnsMax, panels.length);
  const rows = Math.ceil(panels.length / columns);
  const cell = (index: number) => ({ fx: index % columns, fy: Math.floor(index / columns) });
  const lines = panels.flatMap((panel, index) =>
    panel.lines.flatMap(({ style, points }) =>
      points.map((point) => ({ ...point, ...cell(index), style, stroke: `var(--${style})` })),
    ),
  );
  const channels = { fx: "fx", fy: "fy", x: "step", y: "value" };
  const headings = panels.map(({ name, note }, index) => ({ name, note, ...cell(index) }));
  const head = { fx: "fx", fy: "fy", frameAnchor: "top-left", textAnchor: "start" } as const;
  const measured = lines.filter(({ style }) => style !== "reference");
  const reference = lines.filter(({ style }) => style === "reference");
  const { limit } = axes;
  const values = [...lines.map(({ value }) => value), limit ?? 0].filter((value) => value > 0);
  const [low, high] = [
    LOG_AXIS_TICKS.findLast((one) => one <= Math.min(...values, 1_000)) ?? 0.01,
    Math.max(...values, 1),
  ];
  const ticks = axes.isLogarithmic ? LOG_AXIS_TICKS.filter((one) => one >= low && one <= high) : 3;
  const onAllFacets = { facetAnchor: null } as const;
  return draw({
    width,
    height: rows * PANEL_PX + TOP_PX,
    marginLeft: 30,
    marginRight: 6,
    marginTop: TOP_PX,
    marginBottom: BOTTOM_PX,
    fx: facetScale(columns, 0.08),
    fy: facetScale(rows, 0.4),
    x: { type: "point", domain: [...axes.steps], padding: 0.4 },
    y: axes.isLogarithmic ? { type: "log", domain: [low, high] } : { zero: true, nice: 4 },
    marks: [
      gridY({ ticks, stroke: "var(--grid)", strokeOpacity: 1, ...onAllFacets }),
      axisY({ ticks, tickSize: 0, label: null, tickFormat: formatTick, fill: "var(--soft)" }),
      axisX({ tickSize: 0, label: axes.stepLabel, fill: "var(--soft)", ...onAllFacets }),
      frame({ anchor: "bottom", stroke: "var(--soft)" }),
      limit === undefined ? null : ruleY([limit], { stroke: "var(--bad)", strokeDasharray: "2,3" }),
      line(reference, { ...channels, z: "style", stroke: "stroke", strokeDasharray: "5,3" }),
      line(measured, { ...channels, z: "style", stroke: "stroke", strokeWidth: 2 }),
      dot(measured, {
        ...channels,
        r: 3,
        stroke: "stroke",
        fill: ({ isBroken, stroke }) => (isBroken ? "var(--paper)" : stroke),
      }),
      text(headings, { ...head, text: "name", dy: -26 }),
      text(headings, { ...head, text: "note", dy: -12, fill: "var(--soft)" }),
    ],
  });
}

/** Builds the scale of one facet axis. `gap` is the space between two cells, as a fraction of a cell. */
const facetScale = (count: number, gap: number): ScaleOptions => ({
  axis: null,
  domain: Array.from({ length: count }, (_, index) => index),
  paddingInner: count === 1 ? 0 : gap,
  paddingOuter: 0,
});

const formatTick = (value: number): string =>
  value < 1_000 ? compact(value) : `${compact(value / 1_000)}k`;
