import { leaderboardApi } from "../../shared/client/patterns/leaderboard/methods.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { leaderboardRoutes } from "./http/routes.ts";

export type * from "../http/hono/signature-types.ts";

/**
 * The routes of the leaderboard, for your own Hono app.
 *
 * @example
 * app.route("/leaderboard", leaderboard());
 */
export const leaderboard: Pattern<"leaderboard"> = /* @__PURE__ */ pattern("leaderboard", {
  endpoints: () => leaderboardRoutes,
  methods: leaderboardApi,
});
