import { coordinatorRingApi } from "../../shared/client/patterns/key-value/replicated-keys.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { coordinatorRingRoutes } from "./http/routes.ts";

export type * from "../http/hono/signature-types.ts";

/**
 * The routes of coordinator-ring, for your own Hono app. They require the Durable Object `RingCoordinator`.
 *
 * @example
 * app.route("/coordinator-ring", coordinatorRing());
 */
export const coordinatorRing: Pattern<"coordinator-ring"> = /* @__PURE__ */ pattern(
  "coordinator-ring",
  {
    endpoints: () => coordinatorRingRoutes,
    methods: coordinatorRingApi,
  },
);
