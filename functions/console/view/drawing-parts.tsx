/**
 * @module
 * The SVG components of the demos' drawings. A component whose colour is null is drawn as broken: red and dashed.
 */
import type { ComponentChildren } from "preact";

/** The width of every drawing. */
export const WIDTH = 380;

interface PictureProps {
  readonly height: number;
  /** A description for screen readers. */
  readonly description: readonly string[];
  readonly children: ComponentChildren;
}

export function Picture({ height, description, children }: PictureProps) {
  return (
    <svg viewBox={`0 0 ${WIDTH} ${height}`} role="img" aria-label={description.join("; ")}>
      {children}
    </svg>
  );
}

export type Point = readonly [x: number, y: number];

interface ShapeProps {
  /** The shape's centre. Changes are animated. */
  readonly at: Point;
  /** The radius of a disc, or the width and the height of a box. */
  readonly size: number | Point;
  readonly colour: string | null;
  readonly text: string | number;
  /** A second line of text. */
  readonly small?: string | undefined;
}

/** A node, a worker or a message, with its name. */
export function Shape({ at: [x, y], size, colour, text, small }: ShapeProps) {
  const [width, height] = typeof size === "number" ? [2 * size, 2 * size] : size;
  const box = { x: -width / 2, y: -height / 2, width, height };
  const style = { transform: `translate(${x}px, ${y}px)` };
  return (
    <g class={colour === null ? "node moves broken" : "node moves"} style={style}>
      <rect {...box} rx={typeof size === "number" ? size : 8} style={{ fill: colour ?? "" }} />
      <text y={small === undefined ? 4 : -3}>{text}</text>
      <text class="small" y={13}>
        {small}
      </text>
    </g>
  );
}

interface FrameProps {
  readonly box: readonly [x: number, y: number, width: number, height: number];
  readonly colour?: string | null;
}

/** A box around related shapes. */
export function Frame({ box: [x, y, width, height], colour = "var(--line)" }: FrameProps) {
  const style = colour === null ? { stroke: "var(--bad)", strokeDasharray: 5 } : { stroke: colour };
  return <rect class="frame" {...{ x, y, width, height, style }} rx={9} />;
}

interface LabelProps {
  readonly at: Point;
  readonly text: string | number;
  /** Classes: `middle`, `end`, `large`, `strong`, `soft`, `bad`. */
  readonly is?: string;
}

export function Label({ at: [x, y], text, is = "" }: LabelProps) {
  return (
    <text class={`label ${is}`} x={x} y={y}>
      {text}
    </text>
  );
}

interface LineProps {
  readonly from: Point;
  readonly to: Point;
  readonly colour: string;
  readonly width?: number;
  readonly isDashed?: boolean;
}

export function Line({ from, to, colour, width = 2, isDashed = false }: LineProps) {
  const style = { stroke: colour, strokeWidth: width, strokeDasharray: isDashed ? "7 6" : "" };
  return <path d={`M${from}L${to}`} style={style} />;
}

interface DotsProps {
  /** The position of the first dot. */
  readonly at: Point;
  readonly columns: number;
  readonly step: number;
  /** The number of dots of each colour, in drawing order. */
  readonly runs: readonly (readonly [count: number, colour: string])[];
}

/**
 * Draws a grid of dots as one path per colour, because rendering hundreds of elements would delay the page's requests.
 */
export function Dots({ at: [x, y], columns, step, runs }: DotsProps) {
  let dotIndex = 0;
  const dot = () =>
    `M${x + (dotIndex % columns) * step} ${y + Math.floor(dotIndex++ / columns) * step}h0`;
  const paths = runs.map(([length, stroke], run) => (
    <path key={run} d={Array.from({ length }, dot).join("")} style={{ stroke }} />
  ));
  return <g style={{ strokeWidth: 0.72 * step, strokeLinecap: "round" }}>{paths}</g>;
}
