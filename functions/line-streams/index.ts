import { lineStreamsApi } from "../../shared/client/patterns/line-streams/methods.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { lineStreamsRoutes } from "./http/routes.ts";

export type * from "../http/hono/signature-types.ts";

/**
 * The routes of line-streams, for your own Hono app. Long polling needs the `StreamMonitor` Durable Object.
 *
 * @example
 * app.route("/line-streams", lineStreams());
 */
export const lineStreams: Pattern<"line-streams"> = /* @__PURE__ */ pattern("line-streams", {
  endpoints: () => lineStreamsRoutes,
  methods: lineStreamsApi,
});
