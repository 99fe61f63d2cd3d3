/**
 * @module
 * The platform functions that the client depends on. Except for `wallClock` and `sleptMs`, its other modules receive
 * them as arguments.
 */

import type { SpanSource } from "../../kernel/batching/current-request.ts";
import { isolateWide } from "../../kernel/isolate-wide.ts";
import type { Fetch } from "./abortable.ts";
import { builtinModule } from "./builtin-module.ts";

/**
 * Looks up the global `fetch` for each request, and calls it on `globalThis`, because runtimes reject any other `this`.
 */
export const fetch: Fetch = (url, init) => globalThis.fetch(url, init);
// biome-ignore lint/style/noRestrictedGlobals: the client's only access to the wall clock
export const wallClock = (): number => Date.now();
export const random = (): number => Math.random();

/** A smaller difference between the two clocks is rounding or drift. Some browsers round both to this. */
const CLOCK_NOISE_MS = 100;

/**
 * Shared by all copies of the package, which compare each other's readings (`local-copies.ts`). `offsetMs` is the most that
 * the wall clock was ahead of `performance.now()` at the last reading.
 */
const sleeps = /* @__PURE__ */ isolateWide("sleeps@1", () => ({ totalMs: 0, offsetMs: Infinity }));

/**
 * `performance.now()` plus the time that the device has slept, during which only the wall clock advances.
 *
 * Each reading is compared only with the previous one, so drift never adds up, and a backward step of the wall clock hides
 * no later sleep. A forward step looks like a sleep. Elapsed time is therefore an upper bound: it can show that something
 * may have expired, but not that it has.
 */
export function clock(): number {
  // Read before and after the wall clock, so that a stall between two reads does not pass for a sleep.
  const beforeMs = performance.now();
  const wallMs = wallClock();
  const afterMs = performance.now();
  const gapMs = Math.round(wallMs - afterMs - sleeps.offsetMs);
  if (gapMs > CLOCK_NOISE_MS) sleeps.totalMs += gapMs;
  sleeps.offsetMs = wallMs - beforeMs;
  return afterMs + sleeps.totalMs;
}

/** How much of the last reading of `clock` is sleep. Timers do not count that time. */
export const sleptMs = (): number => sleeps.totalMs;

interface WorkersModule extends SpanSource {
  waitUntil?(work: Promise<unknown>): void;
}

export const runtime = (): WorkersModule | undefined => builtinModule("cloudflare:workers");

/** In a Worker with Node.js compatibility, keeps `work` running even if the current request ends first. */
export function keepAlive<Result>(work: Promise<Result>): Promise<Result> {
  runtime()?.waitUntil?.(work.catch(() => undefined));
  return work;
}
