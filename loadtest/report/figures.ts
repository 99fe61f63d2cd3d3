/**
 * @module
 * Renders charts for embedding in the page, and as standalone files.
 */
import { type Chart, chartSvg } from "./charts/draw.ts";
import { element, join, type Markup } from "./markup.ts";
import { REFERENCE_SOURCE } from "./reference-figures.ts";
import { CHART_FILE_ATTRIBUTES, withPlainColors } from "./styles.ts";

/** Includes both the wide and the narrow drawing. The style sheet decides which is shown. */
export function figure(chart: Chart): Markup {
  const { title, note, wide, narrow, alternative, referenceMark } = chart;
  const legend = referenceMark && ` ${legendText(referenceMark)}.`;
  return element(
    "figure",
    { class: wide.width > COLUMN_WIDTH_MAX ? "whole" : undefined },
    element("figcaption", {}, element("h3", {}, title), element("p", {}, note, legend)),
    chartSvg(wide, alternative, "wide"),
    chartSvg(narrow, alternative, "narrow"),
  );
}

const legendText = (mark: string): string =>
  `${mark} Reference: ${REFERENCE_SOURCE.stack}, on another machine`;

/** Wider drawings take both columns of the page. */
const COLUMN_WIDTH_MAX = 500;
const TITLE_PX = 28;
const LEGEND_PX = 22;
const PADDING_PX = 12;

/**
 * Renders a chart as a standalone file, with its title, legend and styles. It paints its own background, so that it is
 * legible as an image on any page.
 */
export function chartFile({ title, note, wide, referenceMark }: Chart): string {
  const width = wide.width + 2 * PADDING_PX;
  const height = TITLE_PX + wide.height + (referenceMark === null ? 0 : LEGEND_PX) + 2 * PADDING_PX;
  const [x, y] = [-PADDING_PX, -TITLE_PX - PADDING_PX];
  const start = { "text-anchor": "start" };
  const content = join([
    element("title", {}, title),
    element("desc", {}, note),
    element("rect", { x, y, width, height, fill: "var(--paper)" }),
    element("text", { ...start, y: 15 - TITLE_PX, "font-size": 15, "font-weight": 600 }, title),
    wide.content,
    referenceMark &&
      element(
        "text",
        { ...start, y: wide.height + LEGEND_PX - 4, fill: "var(--reference)" },
        legendText(referenceMark),
      ),
  ]);
  const { svg, darkCss } = withPlainColors(content.markup);
  return `<svg xmlns="http://www.w3.org/2000/svg" class="chart" viewBox="${x} ${y} ${width} ${height}" width="${width}" height="${height}" ${CHART_FILE_ATTRIBUTES}>${svg}<style>${darkCss}</style></svg>\n`;
}
