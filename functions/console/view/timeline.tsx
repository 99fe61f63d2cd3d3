/**
 * @module
 * A timeline of the last 20 seconds, with one lane for each key, node or customer.
 */
import { useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import type { Mark, Tick, Trace } from "../demo-runtime/timeline-events.ts";
import { nowMs } from "./clock.ts";

interface TimelineProps {
  /** A caption that explains the ticks and their colours. */
  readonly title: string;
  readonly trace: Trace;
  readonly lanes: readonly string[];
}

const SPAN_MS = 20_000;
const LANE_HEIGHT = 22;
/** The height of a row of labels above the lanes. */
const ROW_HEIGHT = 14;
const CHARACTER_WIDTH = 7;
/** The width reserved for the lanes' names. */
const NAMES_WIDTH = 74;

export function Timeline({ title, trace, lanes }: TimelineProps) {
  const width = useSignal(720);
  const frame = useRef<HTMLElement>(null);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      if (entry !== undefined) width.value = entry.contentRect.width;
    });
    if (frame.current !== null) observer.observe(frame.current);
    return () => observer.disconnect();
  }, [width]);
  const [right, fromMs] = [width.value - 2, nowMs.value - SPAN_MS];
  const x = (atMs: number) =>
    NAMES_WIDTH + Math.min(1, Math.max(0, atMs - fromMs) / SPAN_MS) * (right - NAMES_WIDTH);
  const marks = trace.marks.value.filter(({ atMs }) => atMs > fromMs);
  const labels = assignLabelRows(
    marks.map((mark) => ({ ...mark, x: x(mark.atMs) })),
    right,
  );
  const top = ROW_HEIGHT * Math.max(1, ...labels.map(({ row }) => row + 1)) + 4;
  const height = top + lanes.length * LANE_HEIGHT;
  const ticksOf = (lane: string) =>
    trace.ticksOf(lane).filter(({ atMs, untilMs = atMs }) => untilMs > fromMs);
  return (
    <figure class="timeline" ref={frame}>
      <figcaption>{title}</figcaption>
      <svg width={width.value} height={height} aria-hidden="true">
        {lanes.map((lane, row) => (
          <g key={lane} transform={`translate(0 ${top + (row + 0.5) * LANE_HEIGHT})`}>
            <text y={4}>{lane}</text>
            <line class="lane" x1={NAMES_WIDTH} x2={right} />
            {drawTicks(ticksOf(lane), x)}
          </g>
        ))}
        {labels.map(({ atMs, label, isGood, x, end, row }) => (
          <g key={`${atMs} ${label}`} class={isGood ? "mark good" : "mark"}>
            <line x1={x} x2={x} y1={row * ROW_HEIGHT + 4} y2={height} />
            <text
              x={end === x ? x - 3 : x + 3}
              y={row * ROW_HEIGHT + 11}
              text-anchor={end === x ? "end" : "start"}
            >
              {label}
            </text>
          </g>
        ))}
      </svg>
    </figure>
  );
}

/**
 * Places each label in the first row where it overlaps no other. A label that would overflow the right edge goes to the
 * left of its line.
 */
function assignLabelRows(labels: readonly (Mark & { readonly x: number })[], edge: number) {
  const ends: number[] = [];
  return labels.map((label) => {
    const width = label.label.length * CHARACTER_WIDTH;
    const isLeft = label.x + width > edge;
    const [start, end] = isLeft ? [label.x - width, label.x] : [label.x, label.x + width];
    const freeRow = ends.findIndex((rowEnd) => rowEnd <= start);
    const row = freeRow === -1 ? ends.length : freeRow;
    ends[row] = end;
    return { ...label, end, row };
  });
}

/** Draws the ticks as one path per colour, because rendering hundreds of elements would delay the page's requests. */
function drawTicks(ticks: readonly Tick[], x: (atMs: number) => number) {
  const paths = new Map<string, string>();
  for (const { atMs, untilMs = atMs, colour } of ticks) {
    const width = Math.max(1.6, x(untilMs) - x(atMs) - 1);
    paths.set(colour, `${paths.get(colour) ?? ""}M${x(atMs)} -7h${width}v14h${-width}z`);
  }
  return [...paths].map(([fill, d]) => <path key={fill} d={d} style={{ fill }} />);
}
