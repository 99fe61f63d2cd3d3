import { exceedsDepth } from "../../../shared/kernel/json/exceeds-depth.ts";
import { LIMITS } from "../../../shared/limits.ts";

/** Maximum nesting depth of arrays and objects in a body. */
export const JSON_DEPTH_MAX: number = LIMITS.jsonDepth;

export function isTooDeep(text: string, value: unknown, depthMax = JSON_DEPTH_MAX): boolean {
  const isShort = text.length <= 2 * depthMax;
  return !isShort && exceedsDepth(value, depthMax);
}
