import { joinedSource } from "../../redis/script.ts";
import neededSource from "./trim-floor.lua";

/** Builds a script that trims messages. Its parts can call `find_trim_floor` to find which messages the groups still need. */
export function trimmingSource(...parts: readonly string[]): string {
  return joinedSource(neededSource, ...parts);
}
