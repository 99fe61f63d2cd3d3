import { joinedSource } from "../../redis/script.ts";
import pendingLimitSource from "./pending-limit.lua";

/** A script that assigns messages to a consumer: its parts, after the one that knows how many a consumer may hold. */
export function withPendingLimit(...parts: readonly string[]): string {
  return joinedSource(pendingLimitSource, ...parts);
}
