/**
 * @module
 * Draws many readers that call the cache, and a single query to the database.
 */
import type { CardProps } from "../../app/panels.ts";

const READERS = [13, 29, 45, 61, 77];

export function Card({ down }: CardProps) {
  const stateOf = (store: string) => (down.has(store) ? "node broken" : "node");
  const fillOf = (store: string, fill: string) => (down.has(store) ? {} : { fill });
  return (
    <svg viewBox="0 0 160 90" aria-hidden="true">
      {READERS.map((y) => (
        <g key={y}>
          <line class="led" x1={16} y1={y} x2={76} y2={45} style={{ stroke: "var(--c1)" }} />
          <circle cx={16} cy={y} r={5} style={{ fill: "var(--c1)" }} />
        </g>
      ))}
      <line class="led" x1={90} y1={45} x2={134} y2={45} style={{ stroke: "var(--c2)" }} />
      <g class={stateOf("main")}>
        <rect x={66} y={30} width={30} height={30} rx={5} style={fillOf("main", "var(--c1)")} />
      </g>
      <g class={stateOf("postgres")}>
        <circle cx={136} cy={45} r={15} style={fillOf("postgres", "var(--c2)")} />
      </g>
    </svg>
  );
}
