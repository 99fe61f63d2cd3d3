import { distributedLockApi } from "../../shared/client/patterns/distributed-lock/methods.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { distributedLockRoutes } from "./http/routes.ts";

export type * from "../http/hono/signature-types.ts";

/**
 * The lock routes, for your own Hono app. They need the Durable Object `LockServer`.
 *
 * @example
 * app.route("/distributed-lock", distributedLock());
 */
export const distributedLock: Pattern<"distributed-lock"> = /* @__PURE__ */ pattern(
  "distributed-lock",
  {
    endpoints: () => distributedLockRoutes,
    methods: distributedLockApi,
  },
);
