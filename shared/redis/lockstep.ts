/**
 * @module
 * Keeps parallel work on several databases in step. Each response would otherwise start its own pipeline to every other
 * database, so the requests of a multi-step protocol would grow with a power of their number.
 */
import type { Attempts } from "../kernel/attempts.ts";
import { after, type Clock, type Timer } from "../kernel/time.ts";
import type { RedisPort } from "./port.ts";

/** A reply waits this long for slower databases, or as long as it took itself if that is longer. */
const HOLD_MS = 250;

type Connect = (database: string) => RedisPort;

/** Returns ports whose script calls settle together, once none of them is open. Use them within one request. */
export function inLockstep(connect: Connect, clock: Clock): Connect {
  const held: (() => void)[] = [];
  let open = 0;
  let timer: Timer | null = null;
  const release = () => {
    timer?.cancel();
    timer = null;
    for (const resolve of held.splice(0)) resolve();
  };
  const awaitOthers = (tookMs: number) =>
    new Promise<void>((resolve) => {
      held.push(resolve);
      open -= 1;
      if (open === 0) release();
      else timer ??= after(Math.max(HOLD_MS, tookMs), release);
    });
  return (database) => {
    const port = connect(database);
    return {
      ...port,
      script(...args) {
        open += 1;
        const sentAtMs = clock();
        return port.script(...args).finally(() => awaitOthers(clock() - sentAtMs));
      },
    };
  };
}

const PAUSE_MS_MIN = 10;
/** With this many requests for each doubling, the Free plan's 50 last for several seconds of retries. */
const REQUESTS_PER_DOUBLING = 4;
const PAUSE_MS_MAX = 1_500;

/**
 * Returns attempts whose pauses end together, so that the retries after them share their requests. The more requests
 * have been sent, the longer they pause. Use them within one request.
 */
export function pausingTogether(attempts: Attempts, countRequests: () => number): Attempts {
  const { clock, deadline, random } = attempts;
  let shared: Promise<void> | null = null;
  const pause = async () => {
    const grownMs = PAUSE_MS_MIN * 2 ** (countRequests() / REQUESTS_PER_DOUBLING);
    const ms = Math.min(grownMs, PAUSE_MS_MAX, deadline.remainingMs() / 2);
    // The jitter keeps two requests that compete for their keys from colliding again.
    await attempts.sleep(Math.max(PAUSE_MS_MIN, ms * (0.5 + random())));
    shared = null;
  };
  return {
    ...attempts,
    async sleep(ms) {
      for (const untilMs = clock() + ms; clock() < untilMs; await shared) shared ??= pause();
    },
  };
}
