import { joinedSource } from "../../../redis/script.ts";
import expirySource from "./expiry.lua";
import marksSource from "./marks.lua";
import partitionSource from "./partition.lua";

/** The script with `partition.lua` before it, for `defineScript`. */
export function partitionScript(source: string): string {
  return partitionSource + source.slice(source.indexOf("\n") + 1);
}

/** The script with `partition.lua`, `expiry.lua` and `marks.lua` before it. */
export function recordScript(source: string): string {
  return partitionScript(joinedSource(expirySource, marksSource, source));
}
