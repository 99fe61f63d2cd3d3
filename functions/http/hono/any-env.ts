/**
 * The fallback when an app's types cannot be inferred: TypeScript does not pass them to a middleware created inside
 * `app.use(…)`. Its callbacks then accept any app's context, like Hono's own `Context`.
 */
// biome-ignore lint/suspicious/noExplicitAny: with another type, callbacks could not read variables of the app
export type AnyEnv = any;
