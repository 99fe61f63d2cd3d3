import type { Hono } from "hono";
import { honoOf } from "../http/hono-routes.ts";
import { mounted } from "../http/mounted.ts";
import type { MountOptions } from "../http/request/caller.ts";
import { bloomSstableRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";

/**
 * The routes of bloom-sstable, for your own Hono app. They need the object `SSTABLE_STORE`.
 *
 * @example
 * app.route("/bloom-sstable", bloomSstable());
 */
export function bloomSstable(options?: MountOptions): Hono {
  return mounted(honoOf(bloomSstableRoutes), options);
}
