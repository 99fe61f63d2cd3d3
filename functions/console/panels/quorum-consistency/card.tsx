/**
 * @module
 * Draws three equal nodes. A node that is down is hollow.
 */
import type { CardProps } from "../../app/panels.ts";

const NODES = [
  { id: "node-1", x: 6, colour: "var(--c1)" },
  { id: "node-2", x: 58, colour: "var(--c2)" },
  { id: "node-3", x: 110, colour: "var(--c3)" },
];

export function Card({ down }: CardProps) {
  return (
    <svg viewBox="0 0 160 90" aria-hidden="true">
      {NODES.map(({ id, x, colour }) => (
        <g key={id} class={down.has(id) ? "node broken" : "node"}>
          {[6, 34, 62].map((y) => (
            <rect
              key={y}
              x={x}
              y={y}
              width={42}
              height={22}
              rx={5}
              style={down.has(id) ? {} : { fill: colour }}
            />
          ))}
        </g>
      ))}
    </svg>
  );
}
