/** @module Says in a few words what happens to a pattern when its database is down, and when it loses its data. */
import type { OutageResult } from "../scenarios/outage/results.ts";
import { formatInteger, percentText, roughTimeText } from "../statistics/format.ts";
import { summarizePasses } from "../statistics/outage-summary.ts";

export const NOT_MEASURED = "not measured";

/** The names of the databases that are too long for a table. */
const SHORT_NAMES: Readonly<Record<string, string>> = {
  "one of three Redis nodes": "1 of 3 Redis nodes",
  "the primary of one of three shards": "1 of 3 primaries",
  "the only Redis": "Redis",
  "its Durable Object": "Durable Object",
};

/** @param passes those of one pattern and variant */
export function outageEffects(passes: readonly OutageResult[]) {
  const database = passes[0]?.database ?? "";
  return {
    database: SHORT_NAMES[database] ?? database,
    down: downText(passes.filter(({ fault }) => fault !== "wipe")),
    dataLoss: dataLossText(passes.find(({ fault }) => fault === "wipe")),
  };
}

function downText(passes: readonly OutageResult[]): string {
  const worst = summarizePasses(passes);
  if (worst === null) return NOT_MEASURED;
  const { hasStopped, hasFailedCalls, failedShare, isMachineBusy, lostWrites } = worst;
  const failed = failedShare < 0.01 ? "a few errors" : `${percentText(failedShare)} failed`;
  const problem = hasStopped ? "stops" : hasFailedCalls ? failed : null;
  const calls = problem === null ? "no errors" : `${problem}${isMachineBusy ? "*" : ""}`;
  if (lostWrites > 0) return `${calls}, ${formatInteger(lostWrites)} lost`;
  if (passes.some(({ wrongResults }) => wrongResults > 0)) return `${calls}, wrong results`;
  if (worst.hasUnreadableWrites) return `${calls}, unverified`;
  if (passes[0]?.fault === "reset") return `${calls} when reset`;
  if (problem !== null) return calls;
  if (passes[0]?.variant === "fail-open") return `${calls}, no limit`;
  return isMachineBusy ? calls : `${calls}, slowest ${roughTimeText(worst.longestMs)}`;
}

function dataLossText(wipe: OutageResult | undefined): string {
  if (wipe === undefined) return NOT_MEASURED;
  const { pattern, lostWrites, checkedWrites, wrongResults } = wipe;
  if (lostWrites === null)
    return pattern === "sharding-replica" ? "needs an operator" : "unverified";
  if (lostWrites > 0) return "data is lost";
  if (wrongResults > 0) return "wrong results";
  // Only a lock has no writes to read back.
  return checkedWrites === 0 ? "still exclusive" : "nothing lost";
}
