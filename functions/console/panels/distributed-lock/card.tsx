/**
 * @module
 * Draws the lock's holder and a queue of waiters.
 */
const LINE = [
  { x: 44, colour: "var(--c2)" },
  { x: 80, colour: "var(--c3)" },
  { x: 116, colour: "var(--c4)" },
];

export function Card() {
  return (
    <svg viewBox="0 0 160 90" aria-hidden="true">
      <circle class="ring thin" cx={80} cy={26} r={20} />
      <circle cx={80} cy={26} r={11} style={{ fill: "var(--c1)" }} />
      {LINE.map(({ x, colour }) => (
        <circle key={x} cx={x} cy={72} r={11} style={{ fill: colour }} />
      ))}
    </svg>
  );
}
