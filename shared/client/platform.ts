/**
 * @module
 * The platform functions that the client depends on. All its other modules receive them as arguments.
 */
import type { Fetch } from "./abortable.ts";

/**
 * Looks up the global `fetch` for each request, and calls it on `globalThis`, because runtimes reject any other `this`.
 */
export const fetch: Fetch = (url, init) => globalThis.fetch(url, init);
export const clock = (): number => performance.now();
export const random = (): number => Math.random();
