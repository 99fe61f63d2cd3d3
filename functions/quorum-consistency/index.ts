import { quorumConsistencyApi } from "../../shared/client/patterns/key-value/replicated-keys.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { quorumConsistencyRoutes } from "./http/routes.ts";

export type * from "../http/hono/signature-types.ts";

/**
 * The routes of quorum-consistency, for your own Hono app. They require the Durable Object `QuorumKeeper`.
 *
 * @example
 * app.route("/quorum-consistency", quorumConsistency());
 */
export const quorumConsistency: Pattern<"quorum-consistency"> = /* @__PURE__ */ pattern(
  "quorum-consistency",
  {
    endpoints: () => quorumConsistencyRoutes,
    methods: quorumConsistencyApi,
  },
);
