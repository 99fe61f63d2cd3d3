import type { Hono } from "hono";
import { honoOf } from "../http/hono-routes.ts";
import { mounted } from "../http/mounted.ts";
import type { MountOptions } from "../http/request/caller.ts";
import { leaderboardRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";

/**
 * The routes of the leaderboard, for your own Hono app.
 *
 * @example
 * app.route("/leaderboard", leaderboard());
 */
export function leaderboard(options?: MountOptions): Hono {
  return mounted(honoOf(leaderboardRoutes), options);
}
