/**
 * @module
 * Sessions for your own app: a Hono middleware, its counterpart for any framework, and the routes of the service.
 */

export { type SecondaryStorage, secondaryStorage } from "./better-auth-storage.ts";
export type { Cart } from "./cart.ts";
export type { SessionAccess } from "./context.ts";
export type { CurrentSession } from "./current-session.ts";
export type { CookieAttributes, CookieStore } from "./http/cookie-store.ts";
export { signIn } from "./http/patching-sign-in.ts";
export { signInOrThrow } from "./http/sign-in.ts";
export type { SignIn } from "./http/sign-in-options.ts";
export { type SessionOptions, type SessionVariables, session } from "./middleware.ts";
export { sessionStore } from "./pattern.ts";
export type * from "./signature-types.ts";
export { type Visitor, type WithSessionOptions, withSession, withVisitor } from "./with-session.ts";
