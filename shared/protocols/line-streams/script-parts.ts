import { joinedSource } from "../../redis/script.ts";
import budgetSource from "./budget.lua";
import pendingLimitSource from "./pending-limit.lua";
import scanSource from "./scan.lua";
import expiredSource from "./trim-expired.lua";
import neededSource from "./trim-floor.lua";

/** Builds a script that handles stored payloads, by prepending `budget.lua` to its parts. */
export function withBudget(...parts: readonly string[]): string {
  return joinedSource(budgetSource, ...parts);
}

/** Builds a script that assigns messages to a consumer, by prepending `pending-limit.lua` to its parts. */
export function withPendingLimit(...parts: readonly string[]): string {
  return joinedSource(pendingLimitSource, ...parts);
}

/** Builds a script that counts messages, by prepending `scan.lua`. It keeps its flags, so a read works on a full store. */
export function withScan(source: string): string {
  const flags = source.slice(0, source.indexOf("\n") + 1);
  return joinedSource(flags, budgetSource, scanSource, source);
}

/** Builds a script that trims messages. Its parts can call `find_trim_floor` to find which messages the groups still need. */
export function trimmingSource(...parts: readonly string[]): string {
  return joinedSource(budgetSource, scanSource, neededSource, expiredSource, ...parts);
}
