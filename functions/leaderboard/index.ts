import type { Pattern } from "../http/any-app/pattern.ts";
import { pattern } from "../http/mounted.ts";
import { leaderboardRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";

/**
 * The routes of the leaderboard, for your own Hono app.
 *
 * @example
 * app.route("/leaderboard", leaderboard());
 */
export const leaderboard: Pattern<"leaderboard"> = /* @__PURE__ */ pattern(
  "leaderboard",
  leaderboardRoutes,
);
