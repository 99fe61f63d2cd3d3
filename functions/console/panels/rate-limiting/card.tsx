/**
 * @module
 * Draws requests as dots at a gate. Those over the limit are hollow.
 */
const COLUMNS = 5;
const STEP = 13;
const DOTS = Array.from({ length: 25 }, (_, index) => ({
  x: (index % COLUMNS) * STEP,
  y: 19 + Math.floor(index / COLUMNS) * STEP,
}));

export function Card() {
  return (
    <svg viewBox="0 0 160 90" aria-hidden="true">
      {DOTS.map(({ x, y }) => (
        <g key={`${x} ${y}`}>
          <circle class="request passed" cx={x + 12} cy={y} r={4.5} />
          <circle class="request refused" cx={x + 96} cy={y} r={4.5} />
        </g>
      ))}
      <line class="gate" x1={80} x2={80} y1={8} y2={82} />
    </svg>
  );
}
