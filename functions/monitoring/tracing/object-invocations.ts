/**
 * @module
 * Finds a live trace for the background work of a Durable Object.
 *
 * Such work keeps the async context of the invocation that started it. The runtime ends that invocation's trace when the
 * object's next event arrives, and drops whatever is recorded in it later. A busy consumer would lose nearly all its spans.
 */

/** The root span of an object's latest invocation. */
interface Latest {
  root: Span;
}

export class ObjectInvocations {
  readonly #latest = new WeakMap<object, Latest>();
  readonly #origins = new WeakMap<Span, { readonly root: Span; readonly latest: Latest }>();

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
