/**
 * @module
 * Removes records of keys that were deleted or have expired, when all nodes of their partition know that.
 *
 * Workers report partitions with such records, each one at most once in `DELETED_REPORT_MS`. So the keys of a partition are
 * checked later than that, and late enough to remove what was deleted until then. Without a report nothing is checked.
 *
 * A sweep reads the marks that each node keeps of such records (`marks.lua`), so its cost grows with the deletions, not
 * with the keys. It lists a node's keys only once, after an earlier release has written to the partition. Expired values
 * wait for a part of their lifetime: otherwise values that expire one after another would cause a sweep every few minutes.
 */
import { nodesOf } from "../../shared/protocols/coordinator-ring/configuration.ts";
import { waitMs } from "../../shared/protocols/coordinator-ring/expiry.ts";
import type { RingKey } from "../../shared/protocols/coordinator-ring/node-interface.ts";
import { indexMember } from "../../shared/protocols/coordinator-ring/partition.ts";
import { answerOf } from "./node-calls.ts";
import type { Backfill, PartitionRow, RoundParts, Sweep } from "./round-context.ts";
import {
  accepted,
  callTo,
  dueAtMs,
  goneAtMs,
  type Page,
  syncKeys,
  wasGoneBefore,
} from "./sync-page.ts";
import {
  atSubrequestLimit,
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
  const { sweeps, clock } = parts;
  const { epoch } = configuration;
  const page = { partition, configuration, others, known: knownBy(pass, digests) };
  const begun = sweeps.get(partition);
  const start = { nodes: nodesOf(configuration), cursor: null, backfill: null, leftAtMs: null };
  let sweep: Sweep = begun?.epoch === epoch ? begun : { ...start, epoch, begunAtMs: clock() };
  for (let node = sweep.nodes[0]; node !== undefined; node = sweep.nodes[0]) {
    if (!parts.hasTime()) return;
    const step: Promise<Sweep> =
      sweep.backfill === null
        ? sweepMarks(parts, { ...page, node }, sweep)
        : backfillMarks(parts, { ...page, node }, sweep, sweep.backfill);
    const next = await answerOf(() => step.catch(atSubrequestLimit));
    if (next === "limited") return;
    if (next === null || !isCurrent(parts, row)) {
      sweep = { ...sweep, leftAtMs: clock() };
      break;
    }
    sweep = next;
    sweeps.set(partition, sweep);
  }
  sweeps.delete(partition);
  end(parts, partition, sweep);
}

type NodePage = Page & { readonly node: string };

/** Reads a page of one node's marks, and removes the records that are due from all nodes. */
async function sweepMarks(parts: RoundParts, page: NodePage, sweep: Sweep): Promise<Sweep> {
  const { nodes, clock, collectAfterMs, pageKeys } = parts;
  const { node, partition } = page;
  const { marks, cursor, unmarked } = await nodes.marks(node, partition, sweep.cursor);
  // At most once per sweep: during a deploy, old isolates keep writing, and report their deletions for a later one.
  if (unmarked !== null && sweep.cursor === null && sweep.backfilled !== node) {
    return { ...sweep, backfill: { after: "", unmarked } };
  }
  const oldestMs = clock() - collectAfterMs;
  const isUneven = page.known.like.length < page.others.length;
  let { leftAtMs } = sweep;
  const due: RingKey[] = [];
  for (const mark of marks) {
    // A node that has missed a deletion gets it now, with its fencing tokens.
    if (wasGoneBefore(mark, oldestMs) || (mark.isDeleted && isUneven)) due.push(mark.key);
    else leftAtMs = earliest(leftAtMs, dueAtMs(mark) + collectAfterMs);
  }
  for (let from = 0; from < due.length; from += pageKeys) {
    const keys = due.slice(from, from + pageKeys);
    const synced = await syncKeys(parts, page, keys);
    leftAtMs = earliest(leftAtMs, synced.leftAtMs);
    const kept = keys.filter((key) => !synced.removed.includes(key));
    if (kept.length === 0) continue;
    accepted(await nodes.refresh(node, { ...callTo(page, node), keys: kept, covers: null }));
  }
  return { ...sweep, nodes: sweep.nodes.slice(cursor === null ? 1 : 0), cursor, leftAtMs };
}

/** Lists a page of one node's keys, and marks those that are deleted or expire. */
async function backfillMarks(
  { nodes, pageKeys: limit }: RoundParts,
  page: NodePage,
  sweep: Sweep,
  { after, unmarked }: Backfill,
): Promise<Sweep> {
  const { node } = page;
  const { entries } = accepted(await nodes.list(node, { ...callTo(page, node), after, limit }));
  const keys = entries.filter((entry) => goneAtMs(entry) !== null).map(({ key }) => key);
  const last = entries[limit - 1];
  const covers = last === undefined ? unmarked : null;
  if (keys.length > 0 || covers !== null) {
    accepted(await nodes.refresh(node, { ...callTo(page, node), keys, covers }));
  }
  return last === undefined
    ? { ...sweep, backfill: null, backfilled: node }
    : { ...sweep, backfill: { after: indexMember(last.key), unmarked } };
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
