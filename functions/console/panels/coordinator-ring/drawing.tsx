/**
 * @module
 * Draws the ring in the colours of its leaders, with the keys on it. The databases are inside, each with a line to the
 * keys that it leads.
 */
import { colourOf } from "../../view/colours.ts";
import type { Ring, WrittenKey } from "./scenario.ts";

export interface RingDrawingProps {
  readonly keys: readonly WrittenKey[];
  readonly nodes: Ring["nodes"];
  /** The fault of each broken node, by id. */
  readonly broken: ReadonlyMap<string, string>;
  /** The node that was wiped and is recovering its data. */
  readonly empty: string | null;
  readonly isWriting: boolean;
}

const RADIUS = 168;
const INNER_RADIUS = 86;
const DATABASE_ICON_PATH = "M-38-22v48a38 11 0 0 0 76 0v-48a38 11 0 0 0-76 0a38 11 0 0 0 76 0";

export function RingDrawing({ keys, nodes, broken, empty, isWriting }: RingDrawingProps) {
  const ids = nodes.map(({ id }) => id);
  const parts = withArcs(nodes).map((part) => {
    const led = keys.filter(({ leader }) => leader === part.id);
    const state = broken.get(part.id) ?? (part.id === empty ? "empty" : null);
    const does = state ?? `leads ${led.length}`;
    return { ...part, led, state, does, colour: colourOf(ids, part.id) };
  });
  const positionedKeys = parts
    .flatMap((part) =>
      part.led.map(({ name }, index) => {
        const place = onCircle(RADIUS, part.from + (part.share * (index + 0.5)) / part.led.length);
        return { ...part, name, place };
      }),
    )
    .toSorted((a, b) => a.name - b.name);
  const label = parts.map(({ id, does }) => `${id} ${does}`).join(", ");
  return (
    <svg class="key-ring" viewBox="-190 -190 380 380" role="img" aria-label={`The ring: ${label}`}>
      <circle class="ring" r={RADIUS} />
      {parts.map(({ id, from, share, colour, state }) => (
        <circle
          key={id}
          class="ring moves"
          r={RADIUS}
          pathLength={360}
          style={{
            stroke: state === null ? colour : "var(--line)",
            strokeDasharray: `${360 * share} 360`,
            rotate: `${from - 0.25}turn`,
          }}
        />
      ))}
      {parts.map(({ id, at }) => (
        <g key={id} class={id === empty ? "copies flowing" : "copies"}>
          {parts.map((from) => (
            <path key={from.id} d={`M${from.at}L${at}`} style={{ stroke: from.colour }} />
          ))}
        </g>
      ))}
      {positionedKeys.map(({ name, place, at, colour, state }) => (
        <g key={name} class="node" style={{ color: state === null ? colour : "var(--soft)" }}>
          <path
            class={`writes moves ${isWriting && state === null ? "flowing" : ""}`}
            d={`M${place}L${at}`}
          />
          <g class="moves" style={toTranslateStyle(place)}>
            <circle r={16} />
            <text y={5}>{name}</text>
          </g>
        </g>
      ))}
      {parts.map(({ id, at, colour, state, does }) => (
        <g key={id} style={{ ...toTranslateStyle(at), color: colour }}>
          {["hollow", "full"].map((layer) => (
            <g
              key={layer}
              class={`database ${layer} ${state === null ? "" : broken.has(id) ? "broken" : "empty"}`}
            >
              <path d={DATABASE_ICON_PATH} />
              <text y={8}>{id}</text>
              <text class="small" y={24}>
                {does}
              </text>
            </g>
          ))}
        </g>
      ))}
    </svg>
  );
}

/**
 * Gives each node an arc in proportion to the partitions that it leads, as close to the node as possible. Angles are in
 * turns.
 */
function withArcs(nodes: Ring["nodes"]) {
  const totalPartitions = nodes.reduce((sum, { partitions }) => sum + partitions.leader, 0) || 1;
  let [end, rotation] = [0, 0];
  const arcs = nodes.map(({ id, partitions }, index) => {
    const [from, share, nodeAngle] = [
      end,
      partitions.leader / totalPartitions,
      index / nodes.length,
    ];
    end += share;
    rotation += share * (nodeAngle - from - share / 2);
    return { id, from, share, at: onCircle(INNER_RADIUS, nodeAngle) };
  });
  return arcs.map((arc) => ({ ...arc, from: arc.from + rotation }));
}

function onCircle(radius: number, turns: number): readonly [x: number, y: number] {
  return [radius * Math.sin(2 * Math.PI * turns), -radius * Math.cos(2 * Math.PI * turns)];
}

const toTranslateStyle = ([x, y]: readonly [number, number]) => ({ translate: `${x}px ${y}px` });
