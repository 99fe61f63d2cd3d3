import type { RedisPort } from "../../../shared/redis/port.ts";
import { replaceClockReads } from "../../../shared/testing/program-edits.ts";

/** The same database, whose scripts read another clock. Redis itself still deletes keys by its own. */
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
