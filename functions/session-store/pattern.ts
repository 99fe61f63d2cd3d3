/**
 * @module
 * Separate from `index.ts`, so that `patterns` can import it without loading `signIn`, which patches Hono.
 */
import { sessionStoreApi } from "../../shared/client/patterns/session-store/methods.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { sessionStoreRoutes } from "./http/routes.ts";

/**
 * The routes that create, read and update sessions. Browsers call most of them with their cookie, and your backend calls the rest.
 *
 * @example
 * app.route("/session-store", sessionStore());
 */
export const sessionStore: Pattern<"session-store"> = /* @__PURE__ */ pattern("session-store", {
  endpoints: () => sessionStoreRoutes,
  methods: sessionStoreApi,
});
