/**
 * @module
 * Sessions for your own app: a Hono middleware, its counterpart for any framework, and the routes of the service.
 */

export { type SecondaryStorage, secondaryStorage } from "./better-auth-storage.ts";
export type { Cart } from "./cart.ts";
export type { SessionAccess } from "./context.ts";
export type { CookieAttributes, CookieStore } from "./middleware/cookie-store.ts";
export type { CurrentSession } from "./middleware/current-session.ts";
export { type SessionOptions, type SessionVariables, session } from "./middleware/middleware.ts";
export { signIn } from "./middleware/patching-sign-in.ts";
export { signInOrThrow } from "./middleware/sign-in.ts";
export type { SignIn } from "./middleware/sign-in-options.ts";
export {
  type Visitor,
  type WithSessionOptions,
  withSession,
  withVisitor,
} from "./middleware/with-session.ts";
export { sessionStore } from "./pattern.ts";
export type * from "./signature-types.ts";
