import { joinedSource } from "../../redis/script.ts";
import pendingLimitSource from "./pending-limit.lua";

/** Builds a script that assigns messages to a consumer, by prepending `pending-limit.lua` to its parts. */
export function withPendingLimit(...parts: readonly string[]): string {
  return joinedSource(pendingLimitSource, ...parts);
}
