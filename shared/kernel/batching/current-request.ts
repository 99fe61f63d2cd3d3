/**
 * @module
 * Finds out which calls belong to one Worker request, because they share its connections and its subrequests.
 *
 * The library gets only `env`, which all requests share, so it relies on two facts:
 * 1. A span belongs to one request. Even with tracing turned off, the runtime has a root span for each.
 * 2. A tick belongs to one request (`tick.ts`). This connects an app's own spans, and works where there are none.
 *
 * Calls that neither fact connects count as separate requests.
 */
import { isolateWide } from "../isolate-wide.ts";
import { tracer } from "../trace-hook.ts";
import { collectInTick } from "./tick.ts";

/** The part of `cloudflare:workers` that identifies a request. Older runtimes lack it. */
export interface SpanSource {
  readonly tracing?: { getActiveSpan?(): object | undefined } | undefined;
}

/** Resolves, within the tick, with an object that stands for the request. Use it as the key of a `WeakMap`. */
export type FindRequest = () => Promise<object>;

interface Lookup {
  /** Objects that belong to this request alone. */
  readonly markers: readonly object[];
  readonly resolve: (request: object) => void;
}

const requestsByMarker = /* @__PURE__ */ isolateWide(
  "requests-by-marker@1",
  () => new WeakMap<object, object>(),
);

const lookUp = /* @__PURE__ */ collectInTick<Lookup>((lookups) => {
  const markers = lookups.flatMap((lookup) => lookup.markers);
  const request = markers.map((marker) => requestsByMarker.get(marker)).find(Boolean) ?? {};
  for (const marker of markers) requestsByMarker.set(marker, request);
  for (const { resolve } of lookups) resolve(request);
});

/** Returns the finder for one call. It connects all the ticks and spans in which it is used. */
export function requestFinder(runtime?: () => SpanSource | undefined): FindRequest {
  const call = {};
  return () =>
    new Promise((resolve) => lookUp({ markers: [appSpan(runtime?.()) ?? call, call], resolve }));
}

function appSpan(runtime: SpanSource | undefined): object | undefined {
  try {
    const span = runtime?.tracing?.getActiveSpan?.();
    return span && (tracer.appSpanOf?.(span) ?? span);
  } catch {
    // Old compatibility dates let code run in another request's async context, whose span is off limits.
    return undefined;
  }
}
