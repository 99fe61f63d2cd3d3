import { StoreTimer } from "../../shared/kernel/store-calls/store-timer.ts";
import { type After, after } from "../../shared/kernel/time.ts";

/**
 * The timer for a short wait for another local process. It leaves out stalls of the machine, during which that process
 * could not work either.
 */
export const afterUnstalled: After = (ms, work) => {
  const timer = new StoreTimer({ clock: () => performance.now(), after, deadlines: [] });
  timer.start(ms, work);
  return timer;
};
