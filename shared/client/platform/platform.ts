/**
 * @module
 * The platform functions that the client depends on. Except for `wallClock`, its other modules receive them as
 * arguments.
 */

import type { SpanSource } from "../../kernel/batching/current-request.ts";
import type { Fetch } from "./abortable.ts";
import { builtinModule } from "./builtin-module.ts";

/**
 * Looks up the global `fetch` for each request, and calls it on `globalThis`, because runtimes reject any other `this`.
 */
export const fetch: Fetch = (url, init) => globalThis.fetch(url, init);
export const clock = (): number => performance.now();
// biome-ignore lint/style/noRestrictedGlobals: unlike `clock`, this one advances while the device sleeps
export const wallClock = (): number => Date.now();
export const random = (): number => Math.random();

interface WorkersModule extends SpanSource {
  waitUntil?(work: Promise<unknown>): void;
}

export const runtime = (): WorkersModule | undefined => builtinModule("cloudflare:workers");

/** In a Worker with Node.js compatibility, keeps `work` running even if the current request ends first. */
export function keepAlive<Result>(work: Promise<Result>): Promise<Result> {
  runtime()?.waitUntil?.(work.catch(() => undefined));
  return work;
}
