/**
 * @module
 * One round of the coordinator: runs the next step of each partition, as time permits.
 *
 * Rows are reread after every call to a node, because they may have changed during the call. They are persisted before
 * the next call, so that a restarted coordinator resumes from them.
 */
import { orNull } from "../../shared/kernel/errors.ts";
import {
  type Configuration,
  minEpochOf,
  nodesOf,
  QUORUM,
  withPromises,
} from "../../shared/protocols/coordinator-ring/configuration.ts";
import { type Health, nextStep, type Reason, type Step, URGENT_REASONS } from "./partition-plan.ts";
import { type Change, prepareConfiguration } from "./prepare-configuration.ts";
import type { PartitionRow, PublishedChange, RoundDeps } from "./round-context.ts";
import { copyRound } from "./sync-partitions.ts";
import { sweepAtMs, sweepRound } from "./tombstone-sweep.ts";

/** Number of partitions whose records are deleted in parallel, so that their calls share requests. */
const CLEANUP_BATCH_SIZE = 32;

/** Runs one round. Returns whether the next round should follow immediately. */
export async function runRound(deps: RoundDeps): Promise<boolean> {
  const hasChanged = await publishConfigurations(deps);
  if (!deps.hasTime()) return true;
  const planAll = () => deps.ledger.rows().map((row) => ({ row, step: planStep(deps, row) }));
  const passes = planAll().flatMap(({ row, step }) =>
    step.kind === "copy" ? [{ row, others: step.others }] : [],
  );
  if (passes.length > 0 && (await copyRound(deps, passes))) return true;
  // A copy that makes no progress may be waiting for a node whose stale records must be deleted first.
  const plans = planAll();
  const withLeftovers = plans.filter(({ row, step }) => nodesToClean(deps, row, step).length > 0);
  for (let from = 0; from < withLeftovers.length && deps.hasTime(); from += CLEANUP_BATCH_SIZE) {
    const batch = withLeftovers.slice(from, from + CLEANUP_BATCH_SIZE);
    await Promise.all(
      batch.map(({ row, step }) => deleteLeftovers(deps, row, nodesToClean(deps, row, step))),
    );
  }
  if (hasChanged || withLeftovers.length > 0) return true;
  if (passes.length > 0) return false;
  const settled = plans.flatMap(({ row, step }) => (step.kind === "settled" ? [row] : []));
  return await sweepRound(deps, settled);
}

/**
 * Returns the work that remains after a round: the upcoming sweeps, and whether any partition still needs another step.
 */
export function remainingWork(deps: RoundDeps): {
  readonly sweepsAtMs: readonly number[];
  readonly isStuck: boolean;
} {
  const plans = deps.ledger.rows().map((row) => ({ row, step: planStep(deps, row) }));
  return {
    sweepsAtMs: plans.flatMap(({ row, step }) =>
      step.kind === "settled" ? (sweepAtMs(deps, row) ?? []) : [],
    ),
    isStuck: plans.some(
      ({ row, step }) =>
        step.kind === "copy" || step.kind === "configure" || row.leftovers.some(deps.canDelete),
    ),
  };
}

function planStep(deps: RoundDeps, row: PartitionRow) {
  const { targetFor, syncedOf } = deps;
  return nextStep({ ...row, synced: syncedOf(row) }, targetFor(row), partitionHealth(deps, row));
}

/**
 * A node with stale records counts as down until they are deleted, so that the partition does not wait for the
 * deletion.
 */
function partitionHealth({ isAlive }: RoundDeps, row: PartitionRow): Health {
  return {
    isAlive: (node) => isAlive(node) && !isStale(row, node),
    isEmptied: (node) => row.emptied.includes(node),
  };
}

function isStale({ emptied, leftovers }: PartitionRow, node: string): boolean {
  return emptied.includes(node) && leftovers.includes(node);
}

/**
 * Returns the nodes whose records of the partition can be deleted now. Stale records are deleted only while two holders
 * are available, because otherwise they may be the best remaining copy.
 */
function nodesToClean(deps: RoundDeps, row: PartitionRow, step: Step): readonly string[] {
  const { holders } = row.current;
  const nodes = row.leftovers.filter((node) => deps.canDelete(node) && !holders.includes(node));
  if (step.kind === "settled" || movesToFormerNode(deps, row, step)) return nodes;
  const intact = holders.filter((node) => deps.isAlive(node) && !row.emptied.includes(node));
  return intact.length < QUORUM ? [] : nodes.filter((node) => isStale(row, node));
}

/**
 * Whether the partition is moving back to a node that still has old records of it. Those records are deleted first,
 * because the partition is unavailable from the time the other nodes promise the next epoch until that epoch is
 * published.
 */
function movesToFormerNode(
  { isAlive }: RoundDeps,
  { leftovers }: PartitionRow,
  step: Step,
): boolean {
  if (step.kind !== "configure" || step.reason !== "move") return false;
  return step.next.members.some((node) => leftovers.includes(node) && isAlive(node));
}

/** Publishes a new configuration for every partition that needs one. All of them share one epoch. */
async function publishConfigurations(deps: RoundDeps): Promise<boolean> {
  const { ledger } = deps;
  const steps = ledger.rows().map((row) => ({ row, step: planStep(deps, row) }));
  // Non-urgent changes wait until all copying and cleanup is done, so that they apply to many partitions at once.
  const isBusy = steps.some(
    ({ row, step }) => step.kind === "copy" || movesToFormerNode(deps, row, step),
  );
  const planned = steps.flatMap(({ row, step }) =>
    step.kind === "configure" && (URGENT_REASONS.has(step.reason) || !isBusy)
      ? [{ row, step }]
      : [],
  );
  if (planned.length === 0) return false;
  const epoch = ledger.nextEpoch();
  const changes = planned.map(({ row, step }): Change & { readonly reason: Reason } => {
    ledger.save({ ...row, isFenced: true, pass: null });
    const { leader, holders, members } = step.next;
    const next = { epoch, leader, holders, members, minEpochs: row.current.minEpochs };
    const isNew = (node: string) => !hasData(row, node) && partitionHealth(deps, row).isAlive(node);
    // A node that lost its data may still be restored from a backup, so it is not cleared until an operator decides.
    const newcomers = step.reason === "lost" ? [] : nodesOf(next).filter(isNew);
    return { partition: row.partition, next, newcomers, reason: step.reason };
  });
  const { ready, emptied, newestEpoch, hasPromised } = await prepareConfiguration(deps, changes);
  if (ledger.isForeign(newestEpoch)) return true;
  for (const { partition, node } of emptied) {
    const row = ledger.row(partition);
    if (!row.emptied.includes(node)) ledger.save({ ...row, emptied: [...row.emptied, node] });
  }
  const published: PublishedChange[] = [];
  for (const { partition, next, newcomers, reason } of changes) {
    const row = ledger.row(partition);
    // A closed partition needs no promises, because no quorum can acknowledge anything in it.
    const isReady = reason === "lost" || ready.includes(partition);
    if (!isReady || row.current.epoch >= epoch) continue;
    const stillEmpty = row.emptied.filter((node) => !newcomers.includes(node));
    const formerNodes = [...row.leftovers, ...nodesOf(row.current)];
    const staysStale = (node: string) => isStale(row, node) && stillEmpty.includes(node);
    // The promise of an emptied node counts only if the node was admitted again, because the promise may come from the
    // wrong database.
    const promised = nodesOf(next).filter(
      (node) => hasPromised(node, partition) && (hasData(row, node) || newcomers.includes(node)),
    );
    ledger.save({
      ...row,
      current: withPromises(next, promised),
      beforeLoss: reason === "lost" ? configurationBeforeLoss(row) : undefined,
      synced: [],
      hasMoved: false,
      isFenced: false,
      emptied: stillEmpty,
      pass: null,
      leftovers: [...new Set(formerNodes)].filter(
        (node) => !nodesOf(next).includes(node) || staysStale(node),
      ),
    });
    published.push({ partition, next, reason });
  }
  ledger.published(published);
  return published.length > 0;
}

function hasData({ current, emptied }: PartitionRow, node: string): boolean {
  return nodesOf(current).includes(node) && !emptied.includes(node);
}

/**
 * Returns the configuration to remember for a partition that is being closed. Its holders are the nodes that had every
 * write.
 */
function configurationBeforeLoss({ current, hasMoved }: PartitionRow): Configuration {
  return hasMoved ? { ...current, holders: current.members } : current;
}

/** Deletes the data of the partition on these nodes. */
async function deleteLeftovers(
  { ledger, nodes }: RoundDeps,
  row: PartitionRow,
  names: readonly string[],
): Promise<void> {
  const { partition, current } = row;
  for (const node of names) {
    const reply = await orNull(() => nodes.forget(node, { partition, epoch: current.epoch }));
    if (reply === null) continue;
    const latest = ledger.row(partition);
    if (reply === "more" || latest.current.epoch !== current.epoch) return;
    ledger.save({ ...latest, leftovers: latest.leftovers.filter((other) => other !== node) });
  }
}

/**
 * Records which partitions a node has lost or has stale records of, and in which it has promised an epoch that was
 * never published.
 */
export async function inspectNode(
  { ledger, nodes }: Pick<RoundDeps, "ledger" | "nodes">,
  node: string,
): Promise<void> {
  const rows = ledger.rows().filter(({ current }) => nodesOf(current).includes(node));
  const statuses = await nodes.partitionStatus(
    node,
    rows.map(({ partition }) => partition),
  );
  const newestEpoch = statuses.reduce(
    (newest, status) => Math.max(newest, status?.promised ?? 0),
    0,
  );
  if (ledger.isForeign(newestEpoch)) return;
  for (const [at, { partition, current }] of rows.entries()) {
    const row = ledger.row(partition);
    if (row.current.epoch !== current.epoch) continue;
    // The node was reinstated meanwhile, so its reply may predate its latest promise.
    if (minEpochOf(row.current, node) !== minEpochOf(current, node)) continue;
    const next = applyInspection(row, node, statuses[at]?.promised ?? null);
    if (next !== row) ledger.save(next);
  }
}

/**
 * Returns the row, updated with the result of inspecting one node.
 * @param promised the epoch that the node has promised, or null if the node does not have the partition
 */
function applyInspection(row: PartitionRow, node: string, promised: number | null): PartitionRow {
  const { current, emptied, leftovers, isFenced } = row;
  if (promised === null)
    return emptied.includes(node) ? row : { ...row, emptied: [...emptied, node] };
  if (promised < minEpochOf(current, node) || emptied.includes(node)) {
    if (isStale(row, node)) return row;
    // The next epoch removes the node from the holders, and only then are its records deleted.
    const stale = { emptied: [...new Set([...emptied, node])], leftovers: [...leftovers, node] };
    return { ...row, ...stale, isFenced: true };
  }
  return promised > current.epoch && !isFenced ? { ...row, isFenced: true } : row;
}
