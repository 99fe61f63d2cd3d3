/**
 * @module
 * The library: all ten patterns, inside your own Worker.
 */

export type { PatternMembers, RequestApi } from "../../shared/client/patterns/create-kv.ts";
export * from "../../shared/client/patterns/public-exports.ts";
export type * from "../../shared/client/signature-types.ts";
export type * from "../http/hono/signature-types.ts";
export { patterns } from "./patterns.ts";
export { type PatternsOptions, patternsOf } from "./patterns-of.ts";
