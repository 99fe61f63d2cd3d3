/**
 * @module
 * Draws three primaries, each with its replica below. A database that is down is hollow.
 */
import type { CardProps } from "../../app/panels.ts";

const SHARDS = ["shard-1", "shard-2", "shard-3"];

export function Card({ down }: CardProps) {
  return (
    <svg viewBox="0 0 160 90" aria-hidden="true">
      {SHARDS.map((shard, index) => {
        const x = 14 + index * 48;
        const style = { fill: `var(--c${index + 1})` };
        const [primary, replica] = [down.has(`${shard}-primary`), down.has(`${shard}-replica-1`)];
        return (
          <g key={shard}>
            <line
              class="led"
              x1={x + 18}
              x2={x + 18}
              y1={46}
              y2={62}
              style={{ stroke: style.fill }}
            />
            <g class={primary ? "node broken" : "node"}>
              <rect x={x} y={8} width={36} height={38} rx={5} style={primary ? {} : style} />
            </g>
            <g class={replica ? "node broken" : "node"}>
              <rect x={x} y={62} width={36} height={18} rx={5} style={replica ? {} : style} />
            </g>
          </g>
        );
      })}
    </svg>
  );
}
