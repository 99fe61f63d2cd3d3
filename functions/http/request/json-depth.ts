import { LIMITS } from "../../../shared/limits.ts";

/** Maximum nesting depth of arrays and objects in a body. */
export const JSON_DEPTH_MAX: number = LIMITS.jsonDepth;
