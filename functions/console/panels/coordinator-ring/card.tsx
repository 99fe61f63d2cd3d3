/**
 * @module
 * Draws three nodes on a ring. A node that is down is hollow.
 */
import type { CardProps } from "../../app/panels.ts";

const NODES = [
  { id: "node-1", x: 80, y: 13, colour: "var(--c1)" },
  { id: "node-2", x: 108, y: 61, colour: "var(--c2)" },
  { id: "node-3", x: 52, y: 61, colour: "var(--c3)" },
];

export function Card({ down }: CardProps) {
  return (
    <svg viewBox="0 0 160 90" aria-hidden="true">
      <circle class="ring thin" cx={80} cy={45} r={32} />
      {NODES.map(({ id, x, y, colour }) => (
        <g key={id} class={down.has(id) ? "node broken" : "node"}>
          <circle cx={x} cy={y} r={10} style={down.has(id) ? {} : { fill: colour }} />
        </g>
      ))}
    </svg>
  );
}
