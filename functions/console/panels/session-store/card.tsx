/**
 * @module
 * Draws one user's phone and laptop.
 */

export function Card() {
  return (
    <svg viewBox="0 0 160 90" aria-hidden="true">
      <path class="ring thin" d="M42 45H118" />
      <g class="node">
        <rect x={14} y={14} width={34} height={62} rx={6} style={{ fill: "var(--c1)" }} />
        <rect x={92} y={22} width={60} height={40} rx={4} style={{ fill: "var(--c2)" }} />
        <rect x={86} y={65} width={72} height={6} rx={3} style={{ fill: "var(--c2)" }} />
      </g>
    </svg>
  );
}
