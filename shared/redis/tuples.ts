/** @module Gives Lua scripts the iterator `tuples` of `tuples.lua`. */
import { joinedSource } from "./script.ts";
import tuplesSource from "./tuples.lua";

/** Like `joinedSource`, but prepends `tuples.lua`. The script has the flags of `first`. */
export function withTuples(first: string, ...others: readonly string[]): string {
  const flags = first.slice(0, first.indexOf("\n") + 1);
  return joinedSource(flags, tuplesSource, first, ...others);
}
