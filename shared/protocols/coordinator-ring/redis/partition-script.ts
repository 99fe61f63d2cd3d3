import { joinedSource } from "../../../redis/script.ts";
import expirySource from "./expiry.lua";
import marksSource from "./marks.lua";
import partitionSource from "./partition.lua";

/** Prepends `partition.lua` to a script, for `defineScript`. */
export function partitionScript(source: string): string {
  return partitionSource + source.slice(source.indexOf("\n") + 1);
}

/** Prepends `partition.lua`, `expiry.lua` and `marks.lua` to a script. */
export function recordScript(source: string): string {
  return partitionScript(joinedSource(expirySource, marksSource, source));
}
