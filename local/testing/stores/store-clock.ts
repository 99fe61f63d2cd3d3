/**
 * @module
 * A store whose clock differs from the machine's: commands and scripts read a changed `TIME`. Keys still expire by the
 * machine's clock, so only a clock that runs ahead is realistic.
 */
import { sha1 } from "@noble/hashes/legacy.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import type { RedisPort, Script } from "../../../shared/redis/port.ts";
import { replaceClockReads } from "../../../shared/testing/program-edits.ts";

/**
 * @param aheadMs returns the offset, a multiple of 1,000. Use few distinct values, because each makes the store load
 * new scripts.
 */
export function withStoreClock(port: RedisPort, aheadMs: () => number): RedisPort {
  return {
    async command(args, options) {
      const reply = await port.command(args, options);
      if (args[0] !== "TIME" || !Array.isArray(reply)) return reply;
      return [Number(reply[0]) + aheadMs() / 1_000, reply[1]];
    },
    script: (script, keys, args, options) =>
      port.script(shifted(script, aheadMs() / 1_000), keys, args, options),
  };
}

/** Freezes the clock that scripts read, so that everything happens within one millisecond. */
export function withStoppedClock(port: RedisPort): RedisPort {
  const stoppedAtMs = 1_000 * Math.floor(Date.now() / 1_000);
  return clockedRedis(port, () => stoppedAtMs);
}

/** Advances the clock that scripts read by one millisecond per script, however long the machine takes. */
export function withTickingClock(port: RedisPort): RedisPort {
  let nowMs = Date.now();
  return clockedRedis(port, () => ++nowMs);
}

/** Makes scripts read `clock`. */
export function clockedRedis(port: RedisPort, clock: () => number): RedisPort {
  return {
    command: (args, options) => port.command(args, options),
    script(script, keys, args, options) {
      const nowMs = clock();
      const time = `{ '${Math.floor(nowMs / 1_000)}', '${(nowMs % 1_000) * 1_000}' }`;
      return port.script(withTime(script, time), keys, args, options);
    },
  };
}

function shifted(script: Script, aheadS: number): Script {
  if (aheadS === 0) return script;
  return withTime(
    script,
    `(function() local t = redis.call('TIME') return { t[1] + ${aheadS}, t[2] } end)()`,
  );
}

function withTime(script: Script, time: string): Script {
  const source = replaceClockReads(script.source, time);
  return { ...script, source, sha1: bytesToHex(sha1(utf8ToBytes(source))) };
}
