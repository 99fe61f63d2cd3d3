/** Recurses at most `levels` deep, so that no input can overflow the stack. */
export function exceedsDepth(value: unknown, levels: number): boolean {
  if (typeof value !== "object" || value === null) return false;
  if (levels === 0) return true;
  return Object.values(value).some((inner) => exceedsDepth(inner, levels - 1));
}
