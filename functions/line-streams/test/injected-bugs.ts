/**
 * @module
 * Patches scripts, either to plant a bug that the history checker must find, or to simulate a store that behaves
 * differently.
 */
import { sha1 } from "@noble/hashes/legacy.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { stripLua } from "../../../shared/redis/strip-lua.ts";

export interface PlantedBug {
  /** The text of the script, or of a part of it. */
  readonly source: string;
  /** The correct code, and the code that replaces it. */
  readonly right: string;
  readonly wrong: string;
}

export function withBug(port: RedisPort, { source, right, wrong }: PlantedBug): RedisPort {
  if (!source.includes(right)) throw new Error(`there is no ${right}`);
  const body = stripLua(source.slice(source.indexOf("\n") + 1));
  return withScripts(port, (text) =>
    text.includes(body) ? text.replace(right, () => wrong) : text,
  );
}

/** A port that passes every script through `change` before sending it. */
export function withScripts(port: RedisPort, change: (source: string) => string): RedisPort {
  return {
    command: (args, options) => port.command(args, options),
    script(script, keys, args, options) {
      const source = change(script.source);
      const sent = { ...script, source, sha1: bytesToHex(sha1(utf8ToBytes(source))) };
      return port.script(sent, keys, args, options);
    },
  };
}

/** A store that rejects a command when `isRefused` holds, which is a Lua condition on its `name` and `key`. */
export function withRejectedCommands(port: RedisPort, isRefused: string): RedisPort {
  const front = `local store = redis local redis = setmetatable({}, { __index = store })
    local function refuse(name, key) if ${isRefused} then return { err = 'ERR DB capacity quota exceeded' } end end
    redis.call = function(...) if refuse(...) then error(refuse(...)) end return store.call(...) end
    redis.pcall = function(...) return refuse(...) or store.pcall(...) end`.replaceAll("\n", " ");
  return withScripts(port, (source) => source.replace("\n", () => `\n${front}\n`));
}
