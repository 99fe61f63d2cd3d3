/**
 * @module
 * Makes the polls and heartbeats of one Worker request fire in one tick, so that they share a subrequest.
 *
 * When a timer fires, so do the request's other timers that are at least halfway through. Loops that started at
 * different times therefore fall into step. No timer fires late, which could cost a lease, and a lone one is unaffected.
 */
import type { After, Clock } from "../time.ts";
import type { FindRequest } from "./current-request.ts";

/** Each function fires one pending timer if that is halfway through. */
const timersByRequest = /* @__PURE__ */ new WeakMap<object, Set<() => void>>();

/** Wraps `after`, whose timers must not fire synchronously. */
export function sharedTimers(findRequest: FindRequest, clock: Clock, after: After): After {
  return (ms, work) => {
    const halfwayAtMs = clock() + ms / 2;
    let timers: Set<() => void> | undefined;
    let isPending = true;
    const cancel = () => {
      isPending = false;
      timers?.delete(fireIfHalfway);
      timer.cancel();
    };
    const fire = () => {
      cancel();
      work();
    };
    const fireIfHalfway = () => {
      if (clock() >= halfwayAtMs) fire();
    };
    const timer = after(ms, () => {
      if (!isPending) return;
      fire();
      for (const fireOther of timers ?? []) fireOther();
    });
    void findRequest().then((request) => {
      if (!isPending) return;
      timers = timersByRequest.get(request) ?? new Set();
      timersByRequest.set(request, timers.add(fireIfHalfway));
    });
    return { cancel };
  };
}
