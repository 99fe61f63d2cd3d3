/**
 * @module
 * The hedging timer, after which a call queries an additional voter. Timers that are set in the same tick fire
 * together, after the longest of their delays. Parallel calls that share a request to a slow voter therefore also share
 * the request to the next voter.
 */
import { collectInTick } from "../../shared/kernel/batching/tick.ts";
import { type After, after } from "../../shared/kernel/time.ts";

interface Hedge {
  readonly ms: number;
  /** Null once the timer is cancelled. */
  work: (() => void) | null;
  onCancel: () => void;
}

const addToBatch = /* @__PURE__ */ collectInTick<Hedge>((hedges) => {
  const isNeeded = () => hedges.some(({ work }) => work !== null);
  if (!isNeeded()) return;
  const timer = after(Math.max(...hedges.map(({ ms }) => ms)), () => {
    for (const hedge of hedges) hedge.work?.();
  });
  const onCancel = () => {
    if (!isNeeded()) timer.cancel();
  };
  for (const hedge of hedges) hedge.onCancel = onCancel;
});

export const hedgeAfter: After = (ms, work) => {
  const hedge: Hedge = { ms, work, onCancel: () => {} };
  addToBatch(hedge);
  return {
    cancel() {
      hedge.work = null;
      hedge.onCancel();
    },
  };
};
