import { LIMITS } from "../../../shared/limits.ts";

/** Maximum nesting depth of arrays and objects in a body. */
export const JSON_DEPTH_MAX: number = LIMITS.jsonDepth;

export function isTooDeep(text: string, value: unknown, depthMax = JSON_DEPTH_MAX): boolean {
  const isShort = text.length <= 2 * depthMax;
  return !isShort && exceedsDepth(value, depthMax);
}

/** Recurses at most `levels` deep, so that no input can overflow the stack. */
function exceedsDepth(value: unknown, levels: number): boolean {
  if (typeof value !== "object" || value === null) return false;
  if (levels === 0) return true;
  return Object.values(value).some((inner) => exceedsDepth(inner, levels - 1));
}
