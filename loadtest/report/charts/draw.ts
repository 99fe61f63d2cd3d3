/**
 * @module
 * Draws charts as SVG with Observable Plot. Colors are the variables of the page's style sheet, so that a chart works
 * in both light and dark mode.
 */
import { type PlotOptions, plot } from "@observablehq/plot";
import { parseHTML } from "linkedom";
import { element, type Markup, trusted } from "../markup.ts";

/** A chart, drawn once for wide screens and once for phones. */
export interface Chart {
  /** Also used as the chart's file name. */
  readonly id: string;
  readonly title: string;
  /** How to read the chart, in one or two sentences. */
  readonly note: string;
  /** Alt text that lists the chart's values. */
  readonly alternative: string;
  /** Whether the chart shows the article's figures as dashed lines. */
  readonly hasArticleLines?: boolean;
  readonly wide: Drawing;
  readonly narrow: Drawing;
}

export interface Drawing {
  readonly width: number;
  readonly height: number;
  /** The content of the SVG element. */
  readonly content: Markup;
}

/** Width of a drawing for phones: 400 pixels minus the page margins. */
export const NARROW_WIDTH = 358;

const { document } = parseHTML("<!doctype html><html><body></body></html>");

/** Draws a plot. The same options always give the same bytes. */
export function draw(options: PlotOptions & { width: number; height: number }): Drawing {
  const { width, height } = options;
  // linkedom understands `style` only as an object.
  const svg = plot({ ...options, document, style: {} });
  for (const style of svg.querySelectorAll("style")) style.remove();
  for (const part of svg.querySelectorAll("*")) {
    for (const { name, value } of [...part.attributes]) {
      // The chart's alt text already covers this content.
      if (name.startsWith("aria-")) part.removeAttribute(name);
      else part.setAttribute(name, value.replace(/\d+\.\d+/g, roundToOneDecimal));
    }
  }
  // linkedom escapes all text and all attributes.
  return { width, height, content: trusted(svg.innerHTML) };
}

/** Rounds to one decimal, because further digits differ between machines. */
const roundToOneDecimal = (number: string): string => String(Math.round(Number(number) * 10) / 10);

export function chartSvg(drawing: Drawing, alternative: string, className: string): Markup {
  const { width, height, content } = drawing;
  const attributes = { class: `chart ${className}`, viewBox: `0 0 ${width} ${height}` };
  return element("svg", { ...attributes, role: "img", "aria-label": alternative }, content);
}
