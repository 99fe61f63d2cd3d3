/**
 * @module
 * Draws three partitions with messages, and a worker that holds one message.
 */
const LANES = [
  { y: 18, messages: 4, colour: "var(--c1)" },
  { y: 45, messages: 2, colour: "var(--c2)" },
  { y: 72, messages: 3, colour: "var(--c3)" },
];

export function Card() {
  return (
    <svg viewBox="0 0 160 90" aria-hidden="true">
      {LANES.map(({ y, messages, colour }) => (
        <g key={colour}>
          <line class="partition" x1={4} x2={104} y1={y} y2={y} />
          {Array.from({ length: messages }, (_, index) => (
            <circle key={index} cx={96 - index * 22} cy={y} r={8} style={{ fill: colour }} />
          ))}
        </g>
      ))}
      <rect class="worker" x={118} y={29} width={38} height={32} rx={6} />
      <circle cx={137} cy={45} r={8} style={{ fill: "var(--c2)" }} />
    </svg>
  );
}
