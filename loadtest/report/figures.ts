/**
 * @module
 * Renders charts for embedding in the page, and as standalone files.
 */
import { type Chart, chartSvg } from "./charts/draw.ts";
import { element, join, type Markup } from "./markup.ts";
import { CHART_FILE_ATTRIBUTES, withPlainColors } from "./styles.ts";

/** Includes both the wide and the narrow drawing. The style sheet decides which is shown. */
export function figure(chart: Chart): Markup {
  const { title, note, wide, narrow, alternative, hasArticleLines } = chart;
  const legend = hasArticleLines ? element("p", { class: "article" }, ARTICLE_LEGEND) : null;
  return element(
    "figure",
    { class: wide.width > COLUMN_WIDTH_MAX ? "whole" : undefined },
    element("figcaption", {}, element("h3", {}, title), element("p", {}, note), legend),
    chartSvg(wide, alternative, "wide"),
    chartSvg(narrow, alternative, "narrow"),
  );
}

const ARTICLE_LEGEND =
  "– – The article's figures, with another workload and machine. Compare only the trend.";

/** Wider drawings take both columns of the page. */
const COLUMN_WIDTH_MAX = 500;
const TITLE_PX = 28;
const LEGEND_PX = 22;
const PADDING_PX = 12;

/**
 * Renders a chart as a standalone file, with its title, legend and styles. It paints its own background, so that it is
 * legible as an image on any page.
 */
export function chartFile({ title, note, wide, hasArticleLines }: Chart): string {
  const width = wide.width + 2 * PADDING_PX;
  const height = TITLE_PX + wide.height + (hasArticleLines ? LEGEND_PX : 0) + 2 * PADDING_PX;
  const [x, y] = [-PADDING_PX, -TITLE_PX - PADDING_PX];
  const start = { "text-anchor": "start" };
  const content = join([
    element("title", {}, title),
    element("desc", {}, note),
    element("rect", { x, y, width, height, fill: "var(--paper)" }),
    element("text", { ...start, y: 15 - TITLE_PX, "font-size": 15, "font-weight": 600 }, title),
    wide.content,
    hasArticleLines
      ? element(
          "text",
          { ...start, y: wide.height + LEGEND_PX - 4, fill: "var(--reference)" },
          ARTICLE_LEGEND,
        )
      : null,
  ]);
  const { svg, darkCss } = withPlainColors(content.markup);
  return `<svg xmlns="http://www.w3.org/2000/svg" class="chart" viewBox="${x} ${y} ${width} ${height}" width="${width}" height="${height}" ${CHART_FILE_ATTRIBUTES}>${svg}<style>${darkCss}</style></svg>\n`;
}
