/**
 * @module
 * Separate from `index.ts`, so that `patterns` can import it without loading `signIn`, which patches Hono.
 */
import { sessionStoreApi } from "../../shared/client/patterns/session-store/methods.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { sessionStoreRoutes } from "./http/routes.ts";

/**
 * The routes that create, read and update sessions. A browser's cookie opens its cart, its devices and its sign-out. The rest
 * is for your backend, so never let `caller` give a visitor a scope.
 *
 * @example
 * app.route("/session-store", sessionStore());
 */
export const sessionStore: Pattern<"session-store"> = /* @__PURE__ */ pattern("session-store", {
  endpoints: () => sessionStoreRoutes,
  methods: sessionStoreApi,
});
