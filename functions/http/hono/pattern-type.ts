import type { Hono } from "hono";
import type { MountOptions } from "../request/principal.ts";

/** One of the ten patterns. Call it to get its routes, or pass it to `patternsOf`. */
export interface Pattern<Id extends string> {
  (options?: MountOptions): Hono;
  /** The pattern's name, as in its import path and URLs. */
  readonly id: Id;
  /**
   * Returns the pattern's endpoints. Used only by `patternsOf`, and untyped so that your compiler need not load their
   * types.
   */
  readonly endpoints: () => readonly unknown[];
  /** Creates the pattern's methods. Used only by `patternsOf`. */
  readonly methods: (service: never) => object;
  /** Used only by `tooling`, to list the tenants for a backup. */
  readonly tenants?: unknown;
}
