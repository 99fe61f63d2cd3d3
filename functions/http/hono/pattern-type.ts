import type { Hono } from "hono";
import type { MountOptions } from "../request/principal.ts";

/** One of the ten. Call it for its routes, or give it to `patternsOf`. */
export interface Pattern<Id extends string> {
  (options?: MountOptions): Hono;
  readonly id: Id;
  /** For `patternsOf` alone. Without their type, which your compiler would have to read. */
  readonly endpoints: readonly unknown[];
}
