/**
 * @module
 * A store whose clock is set by the test, so that hours pass in seconds and every run is the same. It is the real script
 * on a real Redis, with two changes: the time is an argument, and levels are kept for an hour, because keys expire by the
 * clock of the machine. Scripts that read no levels stay as they are.
 */
import { sha1 } from "@noble/hashes/legacy.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import type { RedisPort, Script } from "../../../../shared/redis/port.ts";

const TIME = "redis.call('TIME')";
const KEPT = "math.max(compute_reset_ms(state), tonumber(ttl_ms_min))";
const POP = "local us, s = table.remove(ARGV), table.remove(ARGV)";

export function withFrozenClock(port: RedisPort, nowMs: () => number): RedisPort {
  return {
    command: (args, options) => port.command(args, options),
    script: (script, keys, args, options) => {
      if (!script.source.includes("read_level")) return port.script(script, keys, args, options);
      const now = nowMs();
      const time = [Math.floor(now / 1_000), (now % 1_000) * 1_000];
      return port.script(frozen(script), keys, [...args, ...time], options);
    },
  };
}

const created = new Map<string, Script>();

function frozen(script: Script): Script {
  const known = created.get(script.sha1);
  if (known !== undefined) return known;
  const [header, ...lines] = script.source.split("\n");
  const body = lines.join("\n");
  if (!body.includes(KEPT) || !body.includes(TIME)) throw new Error("the script has changed");
  const source = [header, POP, body.replace(TIME, "{ s, us }").replace(KEPT, "3600000")].join("\n");
  const changed = { ...script, source, sha1: bytesToHex(sha1(utf8ToBytes(source))) };
  created.set(script.sha1, changed);
  return changed;
}
