/**
 * @module
 * Groups the work of one tick. A tick consists of the microtasks that run before the event loop continues.
 *
 * All I/O of a tick belongs to one request. The runtime drains the microtask queue before it runs another request, and
 * resumes code that awaits another request's promise in a tick of its own. Module-level state that is flushed within
 * the tick therefore never mixes requests. Flushing on a timer would mix them, and would also delay a lone call.
 *
 * A tick may not run to its end: when a request exceeds its CPU limit or is aborted, the runtime discards its
 * microtasks, and the isolate can live on. The items collected in that tick must then be dropped, not flushed by the
 * next request.
 */

/**
 * No API reports that the microtask queue is empty, so a group closes after this many microtasks without a new member. Calls that
 * start together pass through different numbers of `await`s on their way to a store.
 */
export const QUIET_MICROTASKS = 100;

const RESOLVED = Promise.resolve();

interface Member<Item> {
  /**
   * The items collected before this member. The previous member's microtask hands them over, so they are dropped if
   * that member's tick is aborted.
   */
  earlier: Item[];
  next: Member<Item> | null;
}

/** Returns a function that collects items. `flush` gets them in order, within the same tick, and must not throw. */
export function collectInTick<Item>(flush: (items: readonly Item[]) => void): (item: Item) => void {
  let lastMember: Member<Item> | null = null;
  return (item) => {
    const member: Member<Item> = { earlier: [], next: null };
    if (lastMember !== null) lastMember.next = member;
    lastMember = member;
    let remainingMicrotasks = QUIET_MICROTASKS;
    const countDown = (): void => {
      remainingMicrotasks -= 1;
      if (member.next === null && remainingMicrotasks > 0) return void RESOLVED.then(countDown);
      const items = member.earlier;
      items.push(item);
      if (member.next !== null) member.next.earlier = items;
      else {
        lastMember = null;
        flush(items);
      }
    };
    void RESOLVED.then(countDown);
  };
}

const callAtEndOfTick = /* @__PURE__ */ collectInTick<() => void>((callbacks) => {
  for (const callback of callbacks) callback();
});

/** Resolves once the other work of this tick has had its turn. */
export function endOfTick(): Promise<void> {
  return new Promise(callAtEndOfTick);
}
