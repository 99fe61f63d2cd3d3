/**
 * @module
 * Marks work for tracing. Only `enableTracing()` installs a tracer, so a Worker without it bundles nothing but this hook.
 */
import { isolateWide } from "./isolate-wide.ts";

/** What a tracer reads from a result. */
export interface TracedResult {
  readonly kind?: string;
  /** May be the user's, so it is never recorded. */
  readonly data?: unknown;
  readonly error?: { readonly code: string; readonly status: number; readonly outcome?: string };
  /** Of a check by `@upstash/ratelimit`. */
  readonly success?: boolean;
}

/** The part of `StoreTraffic` that a tracer reads. */
export interface TripCount {
  spent(): { readonly trips: number };
  objectTrips(): number;
}

export interface Tracer {
  span: typeof traced;
  /** Adds the round trips of `traffic` to the active span. */
  count(traffic: TripCount | undefined): void;
  /** Call it first in each event of a Durable Object whose work continues in the background. */
  invoked(object: object): void;
}

export const tracer: Partial<Tracer> = /* @__PURE__ */ isolateWide("tracer@1", () => ({}));

/** Runs `work` in a span. `name` is recorded, so it must not contain user data. */
export function traced<Result extends TracedResult | undefined>(
  name: string,
  work: () => Promise<Result>,
): Promise<Result> {
  return tracer.span?.(name, work) ?? work();
}
