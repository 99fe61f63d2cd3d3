/**
 * The types of an app that the compiler cannot tell: it does not hand those of `app` to a middleware that is made inside of
 * `app.use(…)`. Its callbacks then take a context of any app, as Hono's own `Context` is one.
 */
// biome-ignore lint/suspicious/noExplicitAny: with another type, callbacks could not read variables of the app
export type AnyEnv = any;
