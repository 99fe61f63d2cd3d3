/**
 * @module
 * Keeps parallel work on several databases in step. Each response would otherwise start its own pipeline to every other
 * database, so the requests of a multi-step protocol would grow with a power of their number.
 */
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
