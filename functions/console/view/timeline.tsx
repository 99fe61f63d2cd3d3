/** @module What happened in the last seconds, one lane for each key, node or customer. */
import { useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import type { Mark, Tick, Trace } from "../run/trace.ts";
import { nowMs } from "./clock.ts";

export interface Lane {
  readonly name: string;
  readonly ticks: readonly Tick[];
  /** A short text at the end of the lane. */
  readonly note?: string | undefined;
}

export type { Mark, Tick };

export interface TimelineProps {
  /** Says what a stroke is, and what its colour means. */
  readonly title: string;
  readonly lanes: readonly Lane[];
  readonly marks?: readonly Mark[];
  readonly spanMs?: number;
}

const SPAN_MS = 20_000;
const LANE_HEIGHT = 22;
/** Of the labels above the lanes. */
const ROW_HEIGHT = 14;
const CHARACTER_WIDTH = 7;
/** Text begins so far left of a lane. */
const NAMES_WIDTH = 74;
const NOTES_WIDTH = 118;
const NARROW = 560;

export interface TracedProps {
  readonly title: string;
  readonly trace: Trace;
  readonly lanes: readonly string[];
}

/** The timeline of a trace. */
export function Traced({ title, trace, lanes }: TracedProps) {
  // Reading the clock draws it again.
  void nowMs.value;
  const traced = lanes.map((name) => ({ name, ticks: trace.ticksOf(name) }));
  return <Timeline title={title} marks={trace.marks.value} lanes={traced} />;
}

export function Timeline({ title, lanes, marks = [], spanMs = SPAN_MS }: TimelineProps) {
  const width = useSignal(720);
  const frame = useRef<HTMLElement>(null);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      if (entry !== undefined) width.value = entry.contentRect.width;
    });
    if (frame.current !== null) observer.observe(frame.current);
    return () => observer.disconnect();
  }, [width]);
  const hasNotes = width.value >= NARROW && lanes.some((lane) => "note" in lane);
  const right = width.value - (hasNotes ? NOTES_WIDTH : 2);
  const fromMs = nowMs.value - spanMs;
  const x = (atMs: number) =>
    NAMES_WIDTH + Math.min(1, Math.max(0, atMs - fromMs) / spanMs) * (right - NAMES_WIDTH);
  const labels = inRows(
    marks.filter(({ atMs }) => atMs > fromMs).map((mark) => ({ ...mark, x: x(mark.atMs) })),
    width.value,
  );
  const top = ROW_HEIGHT * Math.max(1, ...labels.map(({ row }) => row + 1)) + 4;
  const height = top + lanes.length * LANE_HEIGHT;
  return (
    <figure class="timeline" ref={frame}>
      <figcaption>{title}</figcaption>
      <svg width={width.value} height={height} aria-hidden="true">
        {lanes.map((lane, row) => (
          <LanePart
            key={lane.name}
            lane={lane}
            y={top + row * LANE_HEIGHT}
            right={right}
            x={x}
            fromMs={fromMs}
          />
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

interface Label extends Mark {
  readonly x: number;
}

/** Each label in the first row in which it covers no other. One that would leave the picture stands left of its line. */
function inRows(labels: readonly Label[], edge: number) {
  const ends: number[] = [];
  return labels.map((label) => {
    const width = label.label.length * CHARACTER_WIDTH;
    const isLeft = label.x + width > edge;
    const [start, end] = isLeft ? [label.x - width, label.x] : [label.x, label.x + width];
    const free = ends.findIndex((taken) => taken <= start);
    const row = free === -1 ? ends.length : free;
    ends[row] = end;
    return { ...label, end, row };
  });
}

interface LanePartProps {
  readonly lane: Lane;
  readonly y: number;
  readonly right: number;
  readonly x: (atMs: number) => number;
  readonly fromMs: number;
}

function LanePart({ lane: { name, ticks, note }, y, right, x, fromMs }: LanePartProps) {
  const middle = y + LANE_HEIGHT / 2;
  // One for each colour: hundreds of elements would slow down the requests.
  const paths = new Map<string, string>();
  for (const { atMs, untilMs = atMs, colour } of ticks) {
    if (untilMs < fromMs) continue;
    const width = Math.max(1.6, x(untilMs) - x(atMs) - 1);
    paths.set(colour, `${paths.get(colour) ?? ""}M${x(atMs)} ${middle - 7}h${width}v14h${-width}z`);
  }
  return (
    <g>
      <text x={0} y={middle + 4}>
        {name}
      </text>
      <line class="lane" x1={NAMES_WIDTH} x2={right} y1={middle} y2={middle} />
      {[...paths].map(([fill, d]) => (
        <path key={fill} d={d} style={{ fill }} />
      ))}
      {note !== undefined && (
        <text class="note" x={right + 8} y={middle + 4}>
          {note}
        </text>
      )}
    </g>
  );
}
