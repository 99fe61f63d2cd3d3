/**
 * @module
 * Sessions for your own Hono app: a middleware, and the routes of the service.
 */

import { sessionStoreApi } from "../../shared/client/patterns/session-store.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { sessionStoreRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/principal.ts";
export { type SecondaryStorage, secondaryStorage } from "./better-auth-storage.ts";
export type { Cart } from "./cart.ts";
export type { SessionAccess } from "./context.ts";
export type { CurrentSession } from "./current-session.ts";
export { signIn } from "./http/patching-sign-in.ts";
export { signInOrThrow } from "./http/sign-in.ts";
export type { SignIn } from "./http/sign-in-options.ts";
export { type SessionOptions, type SessionVariables, session } from "./middleware.ts";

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
