import { joinedSource } from "../../redis/script.ts";
import neededSource from "./trim-floor.lua";

/** Builds a script that trims messages. Its parts can call `floor_of` to find which messages the groups still need. */
export function trimmingSource(...parts: readonly string[]): string {
  return joinedSource(neededSource, ...parts);
}
