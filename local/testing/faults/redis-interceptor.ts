import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { RedisPort, RedisReply } from "../../../shared/redis/port.ts";

/** Intercepts a pattern's scripts, so that a test can replay them or keep them from reaching the store. */
export interface Tap {
  wrap(port: RedisPort): RedisPort;
  /** The number of scripts sent so far. */
  readonly sent: number;
  /** Sends an exact copy of the last script, or of the one that was sent `back` scripts earlier. */
  again(back?: number): Promise<RedisReply>;
  /** Runs `work` without letting its scripts reach the store. `work` sees a timeout, and may fail with it. */
  holding(work: () => Promise<unknown>): Promise<void>;
  /** Runs `interfere` once, before the next script is sent. */
  beforeNext(interfere: () => Promise<unknown>): void;
}

/**
 * @param direct returns a port for replays, with a fresh deadline, because the original request's deadline may have
 * passed
 */
export function createTap(direct: () => RedisPort): Tap {
  const copies: (() => Promise<RedisReply>)[] = [];
  let interfere: (() => Promise<unknown>) | null = null;
  let isHolding = false;
  return {
    wrap: (port) => ({
      command: (args, options) => port.command(args, options),
      async script(script, keys, args, options) {
        const before = interfere;
        interfere = null;
        await before?.();
        copies.push(() => direct().script(script, keys, args));
        if (!isHolding) return await port.script(script, keys, args, options);
        throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
      },
    }),
    get sent() {
      return copies.length;
    },
    async again(back = 0) {
      const copy = copies.at(-1 - back);
      if (copy === undefined) throw new Error("nothing was sent yet");
      return await copy();
    },
    async holding(work) {
      isHolding = true;
      await work().catch((error: unknown) => {
        if (!(error instanceof UpstreamError)) throw error;
      });
      isHolding = false;
    },
    beforeNext(next) {
      interfere = next;
    },
  };
}
