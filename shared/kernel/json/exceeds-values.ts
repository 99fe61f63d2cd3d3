/**
 * Whether a parsed value consists of more than `valuesMax` values, and so takes more than that many bytes as JSON,
 * however its numbers are written. It stops counting there.
 */
export function exceedsValues(value: unknown, valuesMax: number): boolean {
  const values = [value];
  for (const part of values) {
    if (typeof part !== "object" || part === null) continue;
    const children = Array.isArray(part) ? part : Object.values(part);
    if (values.length + children.length > valuesMax) return true;
    values.push(...children);
  }
  return false;
}
