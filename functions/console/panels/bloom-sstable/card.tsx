/**
 * @module
 * Draws the memtable above two levels of sorted tables, each level larger than the one before.
 */
const ROWS = [
  { y: 36, widths: [22, 22, 22], colour: "var(--c2)" },
  { y: 62, widths: [34, 34, 34, 34], colour: "var(--c3)" },
];
const GAP = 4;

export function Card() {
  return (
    <svg viewBox="0 0 160 90" aria-hidden="true">
      <rect class="outline" x={50} y={8} width={60} height={18} rx={4} />
      <rect x={50} y={8} width={38} height={18} rx={4} style={{ fill: "var(--c1)" }} />
      {ROWS.flatMap(({ y, widths, colour }) => {
        const rowWidth = widths.reduce((sum, width) => sum + width + GAP, -GAP);
        return widths.map((width, index) => {
          const x = 80 - rowWidth / 2 + index * (width + GAP);
          return (
            <rect key={x} x={x} y={y} width={width} height={18} rx={3} style={{ fill: colour }} />
          );
        });
      })}
    </svg>
  );
}
