/**
 * @module
 * Groups what happens in one tick: the microtasks that run before the event loop continues.
 *
 * All I/O of a tick belongs to one request. The runtime drains the microtask queue before it runs another request, and resumes
 * code that awaits another request's promise in a tick of its own. So module-level state that is emptied within the tick
 * never mixes requests. A timer would, and it would also delay a lone call.
 */

/**
 * No API reports that the microtask queue is empty, so a group closes after this many microtasks without a new member. Calls that
 * start together pass through different numbers of `await`s on their way to a store.
 */
export const QUIET_MICROTASKS = 100;

const RESOLVED = Promise.resolve();

/** Returns a function that collects items. `flush` gets them in order, within the same tick, and must not throw. */
export function collectInTick<Item>(flush: (items: readonly Item[]) => void): (item: Item) => void {
  let open: Item[] = [];
  return (item) => {
    const items = open;
    const count = items.push(item);
    // Each item starts its own countdown, so the group still closes if the runtime has terminated an earlier tick.
    let left = QUIET_MICROTASKS;
    const countDown = (): void => {
      if (items.length > count) return;
      left -= 1;
      if (left > 0) return void RESOLVED.then(countDown);
      open = [];
      flush(items);
    };
    countDown();
  };
}

/**
 * Returns a function that runs `work` once for all its callers in a tick that pass the same key, and gives each the result. Unlike
 * a cached promise, this is safe at module level.
 */
export function shareInTick<Result>(): (
  key: string,
  work: () => Promise<Result>,
) => Promise<Result> {
  const collect = collectInTick<(started: Map<string, Promise<Result>>) => void>((callers) => {
    const started = new Map<string, Promise<Result>>();
    for (const caller of callers) caller(started);
  });
  return (key, work) =>
    new Promise((resolve) => {
      collect((started) => {
        const result = started.get(key) ?? new Promise<Result>((settle) => settle(work()));
        started.set(key, result);
        resolve(result);
      });
    });
}
