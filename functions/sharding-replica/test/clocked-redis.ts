import type { RedisPort } from "../../../shared/redis/port.ts";
import { replaceClockReads } from "../../../shared/testing/program-edits.ts";

/** Wraps a database so that its scripts read a different clock. Redis itself still expires keys by its own clock. */
export function clockedRedis(redis: RedisPort, clock: () => number): RedisPort {
  return {
    command: redis.command,
    script(script, keys, args, options) {
      const time = `{ ${Math.floor(clock() / 1_000)}, ${(clock() % 1_000) * 1_000} }`;
      const source = replaceClockReads(script.source, time);
      return redis.script({ ...script, source }, keys, args, options);
    },
  };
}
