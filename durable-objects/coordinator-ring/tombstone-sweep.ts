/**
 * @module
 * Removes records of keys that were deleted or have expired, when all nodes of their partition know that.
 *
 * Workers report partitions with such records, each one at most once in `DELETED_REPORT_MS`. So the keys of a partition are
 * checked later than that, and late enough to remove what was deleted until then. Without a report nothing is checked.
 *
 * A check reads all keys of a partition. So expired values wait for a part of the time that they have lived: otherwise
 * values that expire one after another would cause a check every few minutes.
 */
import { nodesOf } from "../../shared/protocols/coordinator-ring/configuration.ts";
import { waitMs } from "../../shared/protocols/coordinator-ring/expiry.ts";
import { answerOf } from "./node-calls.ts";
import type { PartitionRow, RoundParts, Sweep } from "./round-context.ts";
import { copyPage } from "./sync-page.ts";
import {
  type Digests,
  digestsOf,
  isCurrent,
  knownBy,
  type Pass,
  sideBySide,
} from "./sync-partitions.ts";

/** Partitions whose keys one round checks. */
const SWEEPS_MAX = 16;

export type SweepTimes = Pick<RoundParts, "collectAfterMs" | "deletedReportMs">;

/** The row of a partition after a Worker has reported a record of a key that is deleted, or will not exist after `inMs`. */
export function withDeleted(
  row: PartitionRow,
  nowMs: number,
  { inMs = 0, ...times }: SweepTimes & { readonly inMs?: number },
): PartitionRow {
  const soonestMs = roundedUp(nowMs + times.deletedReportMs + times.collectAfterMs, times);
  const wantedMs = roundedUp(nowMs + inMs + waitMs(inMs) + times.collectAfterMs, times);
  const atMs = Math.max(soonestMs, wantedMs);
  const { sweepsAtMs } = row;
  // Each check finds out when the next one is needed. So this one is not needed if there is another one before it that
  // is late enough for all that is not reported, and the later ones are superseded. One suffices for all that are due.
  if (sweepsAtMs.some((one) => one >= soonestMs && one <= atMs)) return row;
  const due = sweepsAtMs.filter((one) => one <= nowMs).slice(0, 1);
  const soon = sweepsAtMs.filter((one) => one > nowMs && one < atMs);
  return { ...row, sweepsAtMs: [...due, ...soon, atMs] };
}

/** Checks of many partitions happen at the same moments, so the coordinator wakes up once for all. */
function roundedUp(atMs: number, { deletedReportMs }: SweepTimes): number {
  return Math.ceil(atMs / deletedReportMs) * deletedReportMs;
}

/** When the keys of a settled partition are to be checked. Only possible while all its nodes are alive. */
export function sweepAtMs(
  { isAlive }: Pick<RoundParts, "isAlive">,
  { current, sweepsAtMs }: PartitionRow,
): number | null {
  return nodesOf(current).every(isAlive) ? (sweepsAtMs[0] ?? null) : null;
}

/** Checks the keys of settled partitions where it is time. Returns whether there was any. */
export async function sweepRound(
  parts: RoundParts,
  settled: readonly PartitionRow[],
): Promise<boolean> {
  const nowMs = parts.clock();
  const isDue = (row: PartitionRow) => {
    const atMs = sweepAtMs(parts, row);
    return atMs !== null && atMs <= nowMs;
  };
  const passes = settled
    .filter(isDue)
    .slice(0, SWEEPS_MAX)
    .map((row) => ({ row, others: nodesOf(row.current).slice(1) }));
  if (passes.length === 0) return false;
  const digests = await digestsOf(parts, passes);
  await sideBySide(passes, (pass) => sweepPartition(parts, pass, digests.get(pass)));
  return true;
}

async function sweepPartition(
  parts: RoundParts,
  pass: Pass,
  digests: Digests | undefined,
): Promise<void> {
  const { row, others } = pass;
  const { partition, current: configuration } = row;
  const { sweeps, clock, pageKeys: limit } = parts;
  const { epoch } = configuration;
  const begun = sweeps.get(partition);
  let sweep =
    begun?.epoch === epoch ? begun : { epoch, begunAtMs: clock(), after: "", leftAtMs: null };
  while (parts.hasTime()) {
    const known = knownBy(pass, digests);
    const page = { partition, configuration, others, known, after: sweep.after, limit };
    const copied = await answerOf(() => copyPage(parts, page));
    if (copied === null || !isCurrent(parts, row)) {
      sweeps.delete(partition);
      return end(parts, partition, { ...sweep, leftAtMs: clock() });
    }
    const leftAtMs = earliest(sweep.leftAtMs, copied.leftAtMs);
    sweep = { ...sweep, after: copied.after ?? "", leftAtMs };
    sweeps.set(partition, sweep);
    if (copied.after !== null) continue;
    sweeps.delete(partition);
    return end(parts, partition, sweep);
  }
}

/** Deletes that were reported after the check has begun need another one. */
function end(parts: RoundParts, partition: number, { begunAtMs, leftAtMs }: Sweep): void {
  const row = parts.ledger.row(partition);
  const later = row.sweepsAtMs.filter((atMs) => atMs > begunAtMs);
  // Never at once: it may be impossible to remove a record.
  const nextAtMs =
    leftAtMs === null ? null : roundedUp(Math.max(leftAtMs, parts.clock()) + 1, parts);
  const isPlanned = nextAtMs === null || later.some((atMs) => atMs <= nextAtMs);
  parts.ledger.save({ ...row, sweepsAtMs: isPlanned ? later : [nextAtMs, ...later] });
}

function earliest(a: number | null, b: number | null): number | null {
  return a === null || b === null ? (a ?? b) : Math.min(a, b);
}
