/**
 * @module
 * Draws every call during a fault, in the manner of Jepsen's latency plots. Plot would write an element for each of
 * thousands of calls. Here, a panel has two paths, and calls that would overlap are drawn once.
 */
import { type OutageResult, subjectName } from "../../scenarios/outage/results.ts";
import { percentText, timeText } from "../../statistics/format.ts";
import { element, join, type Markup } from "../markup.ts";
import { type Chart, type Drawing, NARROW_WIDTH } from "./draw.ts";

const WIDE_WIDTH = 840;
const [LEFT_PX, GAP_PX, TOP_PX, PLOT_PX, BOTTOM_PX, LEGEND_PX] = [46, 12, 50, 84, 28, 20];
const PANEL_PX = TOP_PX + PLOT_PX + BOTTOM_PX;
/** The scale spans five powers of ten. Calls beyond it are drawn at its edge. */
const [LOG_MS_MIN, LOG_MS_MAX] = [-0.5, 4.5];
const TIME_TICKS = { "1 ms": 1, "10 ms": 10, "0.1 s": 100, "1 s": 1_000, "10 s": 10_000 };
const SHAPES = {
  dot: { gridPx: 2, path: "h.1", stroke: "var(--main)", "stroke-width": 2.5 },
  cross: { gridPx: 5, path: "m-2-2l4 4m0-4l-4 4", stroke: "var(--bad)", "stroke-width": 1 },
} as const;

/** The maximum includes failed calls, because their callers waited too. */
function summary({ calls, failedShare, slowestSuccessMs, isMachineBusy }: OutageResult): string {
  if (isMachineBusy) return "busy machine";
  const failedMs = calls.filter(({ isOk }) => !isOk).map(({ ms }) => ms);
  return `${percentText(failedShare)} failed, max ${timeText(Math.max(slowestSuccessMs ?? 0, ...failedMs))}`;
}

export const callsChart = (
  passes: readonly OutageResult[],
): Pick<Chart, "alternative" | "wide" | "narrow"> => ({
  alternative: passes.map((pass) => `${subjectName(pass)}: ${summary(pass)}`).join("; "),
  wide: drawPasses(passes, WIDE_WIDTH, 3),
  narrow: drawPasses(passes, NARROW_WIDTH, 2),
});

function drawPasses(passes: readonly OutageResult[], width: number, columnsMax: number): Drawing {
  const columns = Math.min(columnsMax, passes.length);
  const columnPx = Math.floor((width - LEFT_PX) / columns);
  const panels = passes.map((pass, index) => {
    const [column, row] = [index % columns, Math.floor(index / columns)];
    return element(
      "g",
      { transform: `translate(${LEFT_PX + column * columnPx},${row * PANEL_PX + TOP_PX})` },
      drawPanel(pass, columnPx - GAP_PX, column === 0),
    );
  });
  const height = Math.ceil(passes.length / columns) * PANEL_PX + LEGEND_PX;
  const legend = label(
    0,
    height - 4,
    "start",
    "• success   × failure   Shaded: the fault".replaceAll("  ", "\u00a0\u00a0"),
  );
  return { width, height, content: join([...panels, legend]) };
}

const label = (x: number, y: number, anchor: string, text: string): Markup =>
  element("text", { x, y, "text-anchor": anchor, fill: "var(--soft)" }, text);

function yOf(ms: number): number {
  const log = Math.min(LOG_MS_MAX, Math.max(LOG_MS_MIN, Math.log10(ms)));
  return Math.round((PLOT_PX * (LOG_MS_MAX - log)) / (LOG_MS_MAX - LOG_MS_MIN));
}

function drawPanel(pass: OutageResult, widthPx: number, hasAxis: boolean): Markup {
  const { calls, faultStartMs, faultEndMs } = pass;
  const times = [faultStartMs, faultEndMs, ...calls.map(({ atMs }) => atMs)];
  const [firstMs, lastMs] = [Math.min(...times), Math.max(...times)];
  const xOf = (atMs: number) => Math.round((widthPx * (atMs - firstMs)) / (lastMs - firstMs || 1));
  const marks = (shape: keyof typeof SHAPES, isOk: boolean) => {
    const { gridPx, path, ...stroke } = SHAPES[shape];
    const snap = (px: number) => Math.round(px / gridPx) * gridPx;
    const points = calls
      .filter((call) => call.isOk === isOk)
      .map(({ atMs, ms }) => `M${snap(xOf(atMs))} ${snap(yOf(ms))}${path}`);
    const d = [...new Set(points)].join("");
    return d === ""
      ? null
      : element("path", { d, ...stroke, fill: "none", "stroke-linecap": "round" });
  };
  const ticks = Object.entries(TIME_TICKS);
  const stepMs = 5_000 * Math.max(1, Math.ceil((lastMs - firstMs) / 5_000 / (widthPx / 45)));
  // A label at the right edge would run into the first one of the next panel.
  const labeledMs = (lastMs - firstMs) * (1 - GAP_PX / widthPx);
  const seconds = Array.from({ length: Math.floor(labeledMs / stepMs) + 1 }, (_, index) =>
    label(xOf(firstMs + index * stepMs), PLOT_PX + 14, "middle", `${(index * stepMs) / 1_000} s`),
  );
  return join([
    // A narrow panel has no room for the pattern and its variant on one line.
    element("text", { y: pass.variant ? -34 : -20, "text-anchor": "start" }, pass.pattern),
    pass.variant ? element("text", { y: -20, "text-anchor": "start" }, `(${pass.variant})`) : null,
    label(0, -6, "start", summary(pass)),
    element("rect", {
      x: xOf(faultStartMs),
      width: xOf(faultEndMs) - xOf(faultStartMs),
      height: PLOT_PX,
      fill: "var(--soft)",
      "fill-opacity": 0.2,
    }),
    element("path", {
      d: ticks.map(([, ms]) => `M0 ${yOf(ms)}h${widthPx}`).join(""),
      stroke: "var(--grid)",
    }),
    ...(hasAxis ? ticks.map(([text, ms]) => label(-6, yOf(ms) + 4, "end", text)) : []),
    ...seconds,
    marks("dot", true),
    marks("cross", false),
  ]);
}
