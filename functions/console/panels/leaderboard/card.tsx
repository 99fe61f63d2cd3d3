/**
 * @module
 * Draws a ranking as bars, with the longest first.
 */
const BARS = [
  { y: 12, width: 112, colour: "var(--c1)" },
  { y: 32, width: 86, colour: "var(--c2)" },
  { y: 52, width: 64, colour: "var(--c3)" },
  { y: 72, width: 40, colour: "var(--c4)" },
];

export function Card() {
  return (
    <svg viewBox="0 0 160 90" aria-hidden="true">
      {BARS.map(({ y, width, colour }, index) => (
        <g key={colour}>
          <text x={0} y={y + 4}>
            {index + 1}
          </text>
          <rect x={16} y={y - 6} width={width} height={12} rx={3} style={{ fill: colour }} />
        </g>
      ))}
    </svg>
  );
}
