/**
 * @module
 * Raises the alert for a mistake in the app's code or configuration, wherever the library throws for one. An app may
 * catch the error, or turn it into a 500 that nobody watches. `functions/http/metrics/count-mistakes.ts` listens.
 */
import { isolateWide } from "./isolate-wide.ts";

export const mistakeHook: { tell?: (error: Error) => void } = /* @__PURE__ */ isolateWide(
  "mistake-watcher@1",
  () => ({}),
);

/**
 * Returns `error`, for the caller to throw. Do not report an error that an argument's value decides, because a visitor
 * could cause it. The message is logged, so it must quote no key or value.
 *
 * @example
 * throw reportMistake(new TypeError("The handler must return a Response."));
 */
export function reportMistake<Thrown extends Error>(error: Thrown): Thrown {
  mistakeHook.tell?.(error);
  return error;
}
