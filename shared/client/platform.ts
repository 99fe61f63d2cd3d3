/**
 * @module
 * What the client takes from the program that it runs in. All else of it gets these as arguments.
 */
import type { Fetch } from "./abortable.ts";

/** Looked up for each request, and called as a function: runtimes refuse it as a method of something else. */
export const fetch: Fetch = (url, init) => globalThis.fetch(url, init);
export const clock = (): number => performance.now();
export const random = (): number => Math.random();
