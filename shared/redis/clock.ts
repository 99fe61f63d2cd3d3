/** @module Gives Lua scripts the function `now_ms` of `clock.lua`. */
import clockSource from "./clock.lua";
import { joinedSource } from "./script.ts";

/** Like `joinedSource`, but prepends `clock.lua`. The script has the flags of `first`. */
export function withClock(first: string, ...others: readonly string[]): string {
  const flags = first.slice(0, first.indexOf("\n") + 1);
  return joinedSource(flags, clockSource, first, ...others);
}
