/**
 * @module
 * Adds the functions of `expiring.lua` to Lua scripts that read or write expiring keys.
 */
import { joinedSource } from "../../redis/script.ts";
import expiringSource from "./expiring.lua";

export function withExpiring(source: string): string {
  const header = source.slice(0, source.indexOf("\n") + 1);
  return joinedSource(header, expiringSource, source);
}

/** Extracts the member name from an entry of the expiry index. */
export function parseMemberName(entry: string): string {
  return entry.slice(entry.indexOf(" ") + 1);
}
