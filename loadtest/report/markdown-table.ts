/** Writes a Markdown table. The cells must already be escaped. */
export function markdownTable(
  columns: readonly string[],
  rows: readonly (readonly string[])[],
  isRightAligned: (column: number) => boolean = () => false,
): string {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  const rule = columns.map((_, column) => (isRightAligned(column) ? "--:" : "---"));
  return [line(columns), `|${rule.join("|")}|`, ...rows.map(line)].join("\n");
}
