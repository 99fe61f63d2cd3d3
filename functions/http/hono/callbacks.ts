/** @module Types and checks for the callbacks that an app passes to a middleware or a mount. */
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";

/**
 * The fallback when an app's types cannot be inferred: TypeScript does not pass them to a middleware created inside
 * `app.use(…)`. Its callbacks then accept any app's context, like Hono's own `Context`.
 */
// biome-ignore lint/suspicious/noExplicitAny: with another type, callbacks could not read variables of the app
export type AnyEnv = any;

/**
 * Checks that these options are functions, so that a JavaScript app fails at start-up instead of on every request.
 *
 * @throws TypeError
 */
export function checkCallbacks<Name extends string>(
  options: Readonly<Partial<Record<Name, unknown>>>,
  names: readonly Name[],
): void {
  for (const name of names) {
    const type = typeof options[name];
    if (type === "function" || type === "undefined") continue;
    throw reportMistake(
      new TypeError(
        `\`${name}\` must be a function that takes the context, not a value of the type ${type}`,
      ),
    );
  }
}
