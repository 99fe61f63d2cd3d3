/** @module Gives Lua scripts the function `count_replacements` of `replacements.lua`. */
import replacementsSource from "./replacements.lua";
import { joinedSource } from "./script.ts";

/** Like `joinedSource`, but prepends `replacements.lua`. The script has the flags of `first`. */
export function withReplacements(first: string, ...others: readonly string[]): string {
  const flags = first.slice(0, first.indexOf("\n") + 1);
  return joinedSource(flags, replacementsSource, first, ...others);
}
