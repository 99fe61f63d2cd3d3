/**
 * @module
 * Sessions for your own app: a Hono middleware, its counterpart for any framework, and the routes of the service.
 */
import { sessionStoreApi } from "../../shared/client/patterns/session-store/methods.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { sessionStoreRoutes } from "./http/routes.ts";

export { type SecondaryStorage, secondaryStorage } from "./better-auth-storage.ts";
export type { Cart } from "./cart.ts";
export type { CookieAttributes, CookieStore } from "./middleware/cookie-store.ts";
export type { CurrentSession } from "./middleware/current-session.ts";
export { type SessionOptions, type SessionVariables, session } from "./middleware/middleware.ts";
export { signInOrThrow } from "./middleware/sign-in.ts";
export type { SignIn } from "./middleware/sign-in-options.ts";
export {
  type Visitor,
  type WithSessionOptions,
  withSession,
  withVisitor,
} from "./middleware/with-session.ts";
export type * from "./signature-types.ts";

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
