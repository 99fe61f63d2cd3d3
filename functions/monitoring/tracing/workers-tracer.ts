/**
 * @module
 * Records spans with Cloudflare's tracing API.
 *
 * Invariants:
 *
 * 1. Work starts synchronously, and its caller gets the work's own promise. Tracing therefore moves no call to another
 *    tick, and calls that are made together still share a request.
 * 2. The runtime never sees a result or an error, only what `span-result.ts` derives from them. It would record the
 *    message of an error that left a span's callback.
 */
import type { TracedResult, Tracer, TripCount } from "../../../shared/kernel/trace-hook.ts";
import { DELIVERY_SPAN, describeError, describeResult, type SpanResult } from "./span-result.ts";

/** The root span of an object's latest invocation. */
interface LatestInvocation {
  root: Span;
}

/**
 * Finds a live trace for the background work of a Durable Object.
 *
 * Such work keeps the async context of the invocation that started it. The runtime ends that invocation's trace when
 * the object's next event arrives, and drops whatever is recorded in it later. A busy consumer would lose nearly all
 * its spans.
 */
class ObjectInvocations {
  readonly #latest = new WeakMap<object, LatestInvocation>();
  readonly #origins = new WeakMap<
    Span,
    { readonly root: Span; readonly latest: LatestInvocation }
  >();

  add(object: object, root: Span): void {
    const latest = this.#latest.get(object) ?? { root };
    latest.root = root;
    this.#latest.set(object, latest);
    this.#origins.set(root, { root, latest });
  }

  addChild(parent: Span, child: Span): void {
    const origin = this.#origins.get(parent);
    if (origin !== undefined) this.#origins.set(child, origin);
  }

  /**
   * Returns the span to continue under if the trace of `span` has ended. Returns undefined if that trace is still open,
   * or if `span` belongs to no known Durable Object.
   */
  successorOf(span: Span): Span | undefined {
    const origin = this.#origins.get(span);
    return origin === undefined || origin.root.isTraced ? undefined : origin.latest.root;
  }
}

interface Trips {
  readonly stores: number;
  readonly objects: number;
}

const NO_TRIPS: Trips = { stores: 0, objects: 0 };

/** Outlives a tracer, because an app may call `enableTracing` in every request. */
const appSpans = new WeakMap<object, Span>();

export function workersTracer(tracing: Tracing): Tracer {
  /** Round trips counted so far for each open span. The runtime's active span serves as the async context. */
  const tripsByOpenSpan = new WeakMap<Span, SpanTrips>();
  const invocations = new ObjectInvocations();

  /**
   * Starts a child span of `parent`, which is the active span, or of its successor if the trace of `parent` has ended.
   */
  const enter = (name: string, parent: Span, callback: (span: Span) => unknown): void => {
    const successor = invocations.successorOf(parent);
    const start = () =>
      tracing.enterSpan(name, (span) => {
        invocations.addChild(successor ?? parent, span);
        appSpans.set(span, appSpans.get(parent) ?? parent);
        return callback(span);
      });
    if (successor === undefined) start();
    else tracing.withActiveSpan(successor, start);
  };

  return {
    appSpanOf: (span) => appSpans.get(span),

    count(traffic) {
      const span = activeSpan(tracing);
      if (span && traffic) tripsByOpenSpan.get(span)?.add(traffic);
    },

    invoked(object) {
      const root = activeSpan(tracing);
      if (root && "withActiveSpan" in tracing) invocations.add(object, root);
    },

    span<Result extends TracedResult | undefined>(name: string, work: () => Promise<Result>) {
      const parent = activeSpan(tracing);
      if (parent === undefined) return work();
      let pending: Promise<Result> | undefined;
      enter(name, parent, async (span) => {
        if (!span.isTraced) return;
        const startedAtMs = Date.now();
        const spanTrips = new SpanTrips(name === DELIVERY_SPAN ? NO_TRIPS : undefined);
        const endChild = tripsByOpenSpan.get(parent)?.startChild();
        tripsByOpenSpan.set(span, spanTrips);
        pending = startWork(work);
        const result = await pending.then(
          (value) => describeResult(name, value),
          (error) => describeError(name, error),
        );
        tripsByOpenSpan.delete(span);
        const trips = spanTrips.total();
        if (trips !== undefined) endChild?.(trips);
        if (invocations.successorOf(span) === undefined) return record(span, result, trips);
        // The span was dropped when its trace ended, so record the result in a second span.
        enter(name, span, (resultSpan) => {
          resultSpan.setAttribute("kv.duration_ms", Date.now() - startedAtMs);
          record(resultSpan, result, trips);
        });
      });
      return pending ?? work();
    },
  };
}

/** `getActiveSpan` throws when called in another request's async context, which old compatibility dates allow. */
function activeSpan(tracing: Tracing): Span | undefined {
  try {
    return tracing.getActiveSpan();
  } catch {
    return undefined;
  }
}

/** Turns a synchronous error into a rejection, without the extra microtasks of an async function. */
function startWork<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return work();
  } catch (error) {
    return Promise.reject(error);
  }
}

function record(span: Span, { result, code, outcome }: SpanResult, trips: Trips | undefined): void {
  span.setAttributes({
    "kv.result": result,
    "kv.error_code": code,
    "kv.outcome": outcome,
    "kv.trips": trips?.stores,
    "kv.object_trips": trips?.objects,
  });
  // Older runtimes lack `setStatus`.
  if (result === "failed" || result === "fail_open") span.setStatus?.({ code: "error" });
}

/**
 * Counts a span's round trips: those of its own attempts, plus the longest sequential chain of its child spans.
 * Children that run concurrently are not added together.
 */
class SpanTrips {
  readonly #attempts: TripCount[] = [];
  #childTrips: Trips | undefined;

  constructor(initial: Trips | undefined) {
    this.#childTrips = initial;
  }

  add(traffic: TripCount): void {
    this.#attempts.push(traffic);
  }

  /** Starts tracking a child span. Call the returned function with the child's round trips when it ends. */
  startChild(): (trips: Trips) => void {
    const before = this.#childTrips ?? NO_TRIPS;
    return ({ stores, objects }) => {
      const longest = this.#childTrips ?? NO_TRIPS;
      this.#childTrips = {
        stores: Math.max(longest.stores, before.stores + stores),
        objects: Math.max(longest.objects, before.objects + objects),
      };
    };
  }

  /** Returns undefined if nothing was counted, for example when the app uses its own Redis client. */
  total(): Trips | undefined {
    return this.#attempts.reduce<Trips | undefined>(
      ({ stores, objects } = NO_TRIPS, traffic) => ({
        stores: stores + traffic.spent().trips,
        objects: objects + traffic.objectTrips(),
      }),
      this.#childTrips,
    );
  }
}
