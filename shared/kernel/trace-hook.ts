/**
 * @module
 * Marks work for tracing. Only `enableTracing()` installs a tracer, so a Worker that does not call it bundles nothing
 * but this hook.
 */
import { isolateWide } from "./isolate-wide.ts";

/** The fields of a result that a tracer reads. */
export interface TracedResult {
  readonly kind?: string;
  /** May contain user data, so it is never recorded. */
  readonly data?: unknown;
  readonly error?: { readonly code: string; readonly status: number; readonly outcome?: string };
  /** Whether a rate limit check by `@upstash/ratelimit` was allowed. */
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
  /** Call this at the start of each event of a Durable Object whose work continues in the background. */
  invoked(object: object): void;
  /** For a span of this tracer, returns the app's or the runtime's span that encloses it. */
  appSpanOf(span: object): object | undefined;
}

export const tracer: Partial<Tracer> = /* @__PURE__ */ isolateWide("tracer@1", () => ({}));

/** Runs `work` in a span. `name` is recorded, so it must not contain user data. */
export function traced<Result extends TracedResult | undefined>(
  name: string,
  work: () => Promise<Result>,
): Promise<Result> {
  return tracer.span?.(name, work) ?? work();
}
