/**
 * @module
 * Removes the records of deleted or expired keys, once all nodes of their partition agree that the keys are gone.
 *
 * Workers report each partition with such records at most once per `DELETED_REPORT_MS`. A sweep is therefore scheduled
 * after that interval, and late enough to remove everything that was deleted during it. Without a report, no sweep
 * runs.
 *
 * A sweep reads each node's index of such records (`marks.lua`), so its cost grows with the number of deletions, not of
 * keys. It lists all of a node's keys only once, if the partition has records without marks. Expired values
 * are left for an extra fraction of their lifetime, because values that expire one after another would otherwise cause
 * a sweep every few minutes.
 */
import { orNull } from "../../shared/kernel/errors.ts";
import { forEachConcurrently } from "../../shared/kernel/for-each-concurrently.ts";
import { nodesOf } from "../../shared/protocols/coordinator-ring/configuration.ts";
import { removalDelayMs } from "../../shared/protocols/coordinator-ring/expiry.ts";
import type { RingKey } from "../../shared/protocols/coordinator-ring/node-interface.ts";
import { indexMember } from "../../shared/protocols/coordinator-ring/partition.ts";
import type { Backfill, PartitionRow, RoundDeps, Sweep } from "./round-context.ts";
import {
  assertAccepted,
  dueAtMs,
  goneAtMs,
  type Page,
  requestScope,
  syncKeys,
  wasGoneBefore,
} from "./sync-page.ts";
import {
  COPY_CONCURRENCY,
  catchSubrequestLimit,
  classifyByDigest,
  type Digests,
  isCurrent,
  type Pass,
  readDigests,
} from "./sync-partitions.ts";

/** Maximum number of partitions that one round sweeps. */
const SWEEPS_MAX = 16;

export type SweepTimes = Pick<RoundDeps, "collectAfterMs" | "deletedReportMs">;

/**
 * Returns the partition's row with a sweep scheduled, after a Worker has reported a key that was deleted or expires in
 * `inMs`.
 */
export function withSweepScheduled(
  row: PartitionRow,
  nowMs: number,
  { inMs = 0, ...times }: SweepTimes & { readonly inMs?: number },
): PartitionRow {
  const soonestMs = roundUpSweepTime(nowMs + times.deletedReportMs + times.collectAfterMs, times);
  const dueMs = roundUpSweepTime(nowMs + inMs + removalDelayMs(inMs) + times.collectAfterMs, times);
  const atMs = Math.max(soonestMs, dueMs);
  const { sweepsAtMs } = row;
  // Each sweep schedules the next one. A new sweep is therefore unnecessary if an earlier sweep runs late enough to
  // cover the deletions that Workers have not reported. Otherwise the new sweep replaces all later sweeps. Overdue
  // sweeps are merged into one.
  if (sweepsAtMs.some((sweepMs) => sweepMs >= soonestMs && sweepMs <= atMs)) return row;
  const due = sweepsAtMs.filter((sweepMs) => sweepMs <= nowMs).slice(0, 1);
  const soon = sweepsAtMs.filter((sweepMs) => sweepMs > nowMs && sweepMs < atMs);
  return { ...row, sweepsAtMs: [...due, ...soon, atMs] };
}

/** Rounds a sweep time up to a common interval, so that the coordinator wakes up once for many partitions. */
function roundUpSweepTime(atMs: number, { deletedReportMs }: SweepTimes): number {
  return Math.ceil(atMs / deletedReportMs) * deletedReportMs;
}

/**
 * Returns when a settled partition is due for a sweep. Null if none is scheduled, or if one of its nodes is not alive.
 */
export function sweepAtMs(
  { isAlive }: Pick<RoundDeps, "isAlive">,
  { current, sweepsAtMs }: PartitionRow,
): number | null {
  return nodesOf(current).every(isAlive) ? (sweepsAtMs[0] ?? null) : null;
}

/** Sweeps the settled partitions that are due. Returns whether any was due. */
export async function sweepRound(
  deps: RoundDeps,
  settled: readonly PartitionRow[],
): Promise<boolean> {
  const nowMs = deps.clock();
  const isDue = (row: PartitionRow) => {
    const atMs = sweepAtMs(deps, row);
    return atMs !== null && atMs <= nowMs;
  };
  const passes = settled
    .filter(isDue)
    .slice(0, SWEEPS_MAX)
    .map((row) => ({ row, others: nodesOf(row.current).slice(1) }));
  if (passes.length === 0) return false;
  const digests = await readDigests(deps, passes);
  await forEachConcurrently(passes, COPY_CONCURRENCY, (pass) =>
    sweepPartition(deps, pass, digests.get(pass)),
  );
  return true;
}

async function sweepPartition(
  deps: RoundDeps,
  pass: Pass,
  digests: Digests | undefined,
): Promise<void> {
  const { row, others } = pass;
  const { partition, current: configuration } = row;
  const { sweeps, clock } = deps;
  const { epoch } = configuration;
  const page = { partition, configuration, others, known: classifyByDigest(pass, digests) };
  const previous = sweeps.get(partition);
  const start = { nodes: nodesOf(configuration), cursor: null, backfill: null, leftAtMs: null };
  let sweep: Sweep = previous?.epoch === epoch ? previous : { ...start, epoch, begunAtMs: clock() };
  for (let node = sweep.nodes[0]; node !== undefined; node = sweep.nodes[0]) {
    if (!deps.hasTime()) return;
    const step: Promise<Sweep> =
      sweep.backfill === null
        ? sweepMarks(deps, { ...page, node }, sweep)
        : backfillMarks(deps, { ...page, node }, sweep, sweep.backfill);
    const next = await orNull(() => step.catch(catchSubrequestLimit));
    if (next === "limited") return;
    if (next === null || !isCurrent(deps, row)) {
      sweep = { ...sweep, leftAtMs: clock() };
      break;
    }
    sweep = next;
    sweeps.set(partition, sweep);
  }
  sweeps.delete(partition);
  finishSweep(deps, partition, sweep);
}

type NodePage = Page & { readonly node: string };

/** Reads a page of one node's marks, and removes the records that are due from all nodes. */
async function sweepMarks(deps: RoundDeps, page: NodePage, sweep: Sweep): Promise<Sweep> {
  const { nodes, clock, collectAfterMs, pageKeys } = deps;
  const { node, partition } = page;
  const { marks, cursor, unmarked } = await nodes.marks(node, partition, sweep.cursor);
  // Backfill at most once per sweep: during a deploy, old isolates keep writing, and their reports schedule a later
  // sweep.
  if (unmarked !== null && sweep.cursor === null && sweep.backfilled !== node) {
    return { ...sweep, backfill: { after: "", unmarked } };
  }
  const oldestMs = clock() - collectAfterMs;
  const hasDivergentReplica = page.known.like.length < page.others.length;
  let { leftAtMs } = sweep;
  const due: RingKey[] = [];
  for (const mark of marks) {
    // A node that has missed a deletion receives the tombstone now, including its fencing tokens.
    if (wasGoneBefore(mark, oldestMs) || (mark.isDeleted && hasDivergentReplica))
      due.push(mark.key);
    else leftAtMs = earliest(leftAtMs, dueAtMs(mark) + collectAfterMs);
  }
  for (let from = 0; from < due.length; from += pageKeys) {
    const keys = due.slice(from, from + pageKeys);
    const synced = await syncKeys(deps, page, keys);
    leftAtMs = earliest(leftAtMs, synced.leftAtMs);
    const remaining = keys.filter((key) => !synced.removed.includes(key));
    if (remaining.length === 0) continue;
    assertAccepted(
      await nodes.refresh(node, { ...requestScope(page, node), keys: remaining, covers: null }),
    );
  }
  return { ...sweep, nodes: sweep.nodes.slice(cursor === null ? 1 : 0), cursor, leftAtMs };
}

/** Lists a page of one node's keys, and marks those that are deleted or expire. */
async function backfillMarks(
  { nodes, pageKeys: limit }: RoundDeps,
  page: NodePage,
  sweep: Sweep,
  { after, unmarked }: Backfill,
): Promise<Sweep> {
  const { node } = page;
  const { entries } = assertAccepted(
    await nodes.list(node, { ...requestScope(page, node), after, limit }),
  );
  const keys = entries.filter((entry) => goneAtMs(entry) !== null).map(({ key }) => key);
  const last = entries[limit - 1];
  const covers = last === undefined ? unmarked : null;
  if (keys.length > 0 || covers !== null) {
    assertAccepted(await nodes.refresh(node, { ...requestScope(page, node), keys, covers }));
  }
  return last === undefined
    ? { ...sweep, backfill: null, backfilled: node }
    : { ...sweep, backfill: { after: indexMember(last.key), unmarked } };
}

/**
 * Finishes a sweep and schedules the next. Deletions that were reported after this sweep started need another sweep.
 */
function finishSweep(deps: RoundDeps, partition: number, { begunAtMs, leftAtMs }: Sweep): void {
  const row = deps.ledger.row(partition);
  const later = row.sweepsAtMs.filter((atMs) => atMs > begunAtMs);
  // Never sweep again immediately, because a record may be impossible to remove.
  const nextAtMs =
    leftAtMs === null ? null : roundUpSweepTime(Math.max(leftAtMs, deps.clock()) + 1, deps);
  const isPlanned = nextAtMs === null || later.some((atMs) => atMs <= nextAtMs);
  deps.ledger.save({ ...row, sweepsAtMs: isPlanned ? later : [nextAtMs, ...later] });
}

function earliest(a: number | null, b: number | null): number | null {
  return a === null || b === null ? (a ?? b) : Math.min(a, b);
}
