/**
 * @module
 * The steps that move slots from one shard to another while clients read and write them. Vitess `Reshard` works in the
 * same way: copy, catch up, compare, switch, undo.
 *
 * Each shard indexes its records by the sequence number of their last change, so the target can repeatedly copy
 * whatever has changed since the last copy. Only the last few changes are copied while writes are blocked.
 *
 * - *Prepare.* The target is emptied, then marked `importing`.
 * - *Copy.* Records are copied in the order of their last change, until none are left.
 * - *Verify.* The digests of both sides are compared, and the target is pruned if they differ.
 * - *Switch.* See `cutover.ts`.
 * - *Empty.* The source deletes its copy.
 *
 * Slots with the same source and target move together, so that several slots need no more calls than one.
 *
 * Invariants:
 *
 * 1. Each step can be retried from the start, even if it was half done and duplicates of its calls still arrive.
 * 2. A copied record never replaces a newer change. The target accepts only newer records, and retains tombstones for
 *    `TOMBSTONE_MS`.
 * 3. A migration may take arbitrarily long. If a tombstone expires on the source before it is copied, the digests
 *    differ and `prune` deletes the key on the target. The copy restarts from scratch only if they differ for another
 *    reason.
 */

import type { Clock } from "../../shared/kernel/time.ts";
import { sequenceOf, TOMBSTONE_MS } from "../../shared/protocols/sharding-replica/sequence.ts";
import type { ShardStore } from "../../shared/protocols/sharding-replica/shard-state.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import {
  type Change,
  changesAfter,
  exportRecords,
  importRecords,
  mark,
  type NewMark,
  pruneRecords,
  type RawRecord,
  readDigests,
  removeRecords,
  removeStaleIndexEntries,
  type SlotChanges,
} from "./redis/migration-scripts.ts";
import type { DirectoryRows, Move } from "./rows.ts";

/** Maximum number of records per slot, and bytes of values, that one call reads. */
const PAGE_RECORDS = 32;
const PAGE_BYTES = 1024 * 1024;

/** Maximum number of key names per slot that one call compares. */
const PAGE_NAMES = 256;

/**
 * How many times both sides are compared while clients write. The cutover compares them once more, with writes paused.
 */
const VERIFY_ROUNDS = 3;

export interface MoveContext {
  readonly rows: DirectoryRows;
  readonly clock: Clock;
  /** Returns the current primary of a shard. */
  readonly storeOf: (shard: string) => ShardStore;
}

/** Slots that move together. */
export interface SlotBatch {
  readonly source: string;
  readonly target: string;
  readonly slots: readonly number[];
}

/** The source lacks the current ownership mark for a slot. Its data is probably lost, and an operator must intervene. */
export class SourceLost extends Error {
  override readonly name = "SourceLost";
  readonly shard: string;

  constructor(shard: string) {
    super(`shard ${shard} has no ownership mark for some of its slots`);
    this.shard = shard;
  }
}

export async function prepare(
  context: MoveContext,
  { source, target, slots }: SlotBatch,
): Promise<void> {
  const { rows, storeOf } = context;
  await clearNonOwnerCopy(context, { owner: source, other: target, slots });
  const importEpoch = rows.nextEpoch();
  const importing = { epoch: importEpoch, state: "importing", after: ["gone"] } as const;
  await mark(storeOf(target), slots, importing);
  updateMoves(rows, slots, () => ({ step: "copying", importEpoch, cursor: 0 }));
}

/**
 * Deletes the copy on the shard that does not own the slots. First checks that the owner still has its data, because
 * otherwise this may be the only copy.
 */
export async function clearNonOwnerCopy(
  context: MoveContext,
  {
    owner,
    other,
    slots,
  }: { readonly owner: string; readonly other: string; readonly slots: readonly number[] },
): Promise<void> {
  const cursors = slots.map((slot) => ({ slot, after: 0 }));
  requireOwner(context.rows, owner, await changesAfter(context.storeOf(owner), cursors, 1));
  await clearSlots(context, other, slots);
}

/** Deletes the records of slots on a shard that does not own them. */
export async function clearSlots(
  { rows, storeOf }: MoveContext,
  shard: string,
  slots: readonly number[],
): Promise<void> {
  const store = storeOf(shard);
  const epoch = rows.nextEpoch();
  // The shard may have the mark `own` if it was given the slots, its reply was lost, and the move was then rolled back.
  const after = ["absent", "gone", "importing", "fenced", "own"] as const;
  const rejected = await mark(store, slots, { epoch, state: "gone", after });
  let remainingSlots = slots.filter((slot) => !rejected.has(slot));
  while (remainingSlots.length > 0) {
    const cursors = remainingSlots.map((slot) => ({ slot, after: 0 }));
    const pages = await changesAfter(store, cursors, PAGE_RECORDS);
    const records = pages.flatMap(({ changes }) => changes);
    const skipped = records.length === 0 ? NO_SLOTS : await removeRecords(store, epoch, records);
    remainingSlots = pages.flatMap(({ slot, isAll }) => (isAll || skipped.has(slot) ? [] : [slot]));
  }
}

const NO_SLOTS: ReadonlySet<number> = new Set();

/** Copies everything that has changed since the last copy. Returns the slots that the target rejects. */
export async function copy(
  context: MoveContext,
  { source, target, slots }: SlotBatch,
): Promise<ReadonlySet<number>> {
  const { rows, storeOf } = context;
  const rejected = new Set<number>();
  let remainingSlots = slots;
  while (remainingSlots.length > 0) {
    const moves = loadMoves(rows, remainingSlots);
    const cursors = moves.map(({ slot, cursor }) => ({ slot, after: cursor }));
    const pages = await changesAfter(storeOf(source), cursors, PAGE_RECORDS);
    requireOwner(rows, source, pages);
    const changes = pages.flatMap((page) => page.changes);
    const members = changes.map(({ member }) => member);
    const exportedRecords =
      members.length === 0 ? [] : await exportRecords(storeOf(source), members, PAGE_BYTES);
    const leftovers = findStaleIndexEntries(changes, exportedRecords);
    if (leftovers.length > 0) await removeStaleIndexEntries(storeOf(source), leftovers);
    const epochs = new Map(moves.map(({ slot, importEpoch }) => [slot, importEpoch]));
    const records = exportedRecords.flatMap((record, index) => {
      const { slot = -1, member = "" } = changes[index] ?? {};
      return record === null ? [] : [{ slot, member, record, epoch: epochs.get(slot) ?? 0 }];
    });
    if (records.length > 0) {
      const { redis, keys } = storeOf(target);
      // A rollback returns keys to their original shard, which may already have been full when the migration started.
      const port = moves.every(({ isBack }) => isBack === 1) ? evenIfFull(redis) : redis;
      for (const slot of await importRecords({ redis: port, keys }, records)) rejected.add(slot);
      rows.countCopied(records.length);
    }
    const copied = new Set(changes.slice(0, exportedRecords.length));
    remainingSlots = pages.flatMap((page) => {
      const reached = advanceCursor(rows, page, (listed) => copied.has(listed));
      return rejected.has(page.slot) || (page.isAll && reached === page.upTo) ? [] : [page.slot];
    });
  }
  return rejected;
}

/**
 * Finds stale entries in the expiry index: their records were changed without an update of the
 * index. The target never receives such an entry, so the digests would differ for as long as the source has it.
 */
function findStaleIndexEntries(
  changes: readonly Change[],
  exportedRecords: readonly RawRecord[],
): readonly Change[] {
  return changes.slice(0, exportedRecords.length).filter(({ entry, sequence }, index) => {
    return entry !== undefined && sequenceOf(exportedRecords[index]?.[0] ?? "") !== sequence;
  });
}

/** Limits a mark to the slots that their owner has not lost. Only an operator may accept a former primary's data. */
export function whereIntact(rows: DirectoryRows): Required<Pick<NewMark, "after" | "since">> {
  return { after: ["own", "fenced"], since: rows.map()?.since ?? [] };
}

/** @throws SourceLost if the shard has lost one of the slots, or has only outdated data for it */
function requireOwner(rows: DirectoryRows, shard: string, slots: readonly SlotChanges[]): void {
  const { after, since } = whereIntact(rows);
  const isOwner = slots.every(
    ({ slot, mark }) =>
      mark !== null && after.includes(mark.state) && mark.epoch >= (since[slot] ?? 0),
  );
  if (!isOwner) throw new SourceLost(shard);
}

/** Saves and returns the sequence number up to which the slot has been copied. */
function advanceCursor(
  rows: DirectoryRows,
  { slot, changes, upTo }: SlotChanges,
  isCopied: (updateMoves: SlotChanges["changes"][number]) => boolean,
): number {
  const before = loadMoves(rows, [slot])[0]?.cursor ?? 0;
  const missing = changes.findIndex((listed) => !isCopied(listed));
  const cursor = missing === -1 ? upTo : (changes[missing - 1]?.sequence ?? before);
  updateMoves(rows, [slot], () => ({ cursor }));
  return cursor;
}

/**
 * Deletes values on the target that are no longer in the source's indexes. The source has either deleted them or
 * changed them, in which case the next copy restores them. Returns the slots in which something was deleted.
 */
export async function prune(
  { rows, storeOf }: MoveContext,
  { source, target, slots }: SlotBatch,
): Promise<ReadonlySet<number>> {
  const pruned = new Set<number>();
  let cursors = slots.map((slot) => ({ slot, after: 0 }));
  while (cursors.length > 0) {
    const [originals, copies] = await Promise.all([
      changesAfter(storeOf(source), cursors, PAGE_NAMES),
      changesAfter(storeOf(target), cursors, PAGE_NAMES),
    ]);
    requireOwner(rows, source, originals);
    const sourceChangeIds = new Set(originals.flatMap(({ changes }) => changes.map(changeId)));
    const pages = copies.map((copy, index) => {
      const after = Math.min(completeUpTo(copy), completeUpTo(originals[index]));
      const epoch = rows.move(copy.slot)?.importEpoch ?? 0;
      const stale = copy.changes.filter(
        (listed) => listed.sequence <= after && !sourceChangeIds.has(changeId(listed)),
      );
      return { slot: copy.slot, after, stale: stale.map((listed) => ({ ...listed, epoch })) };
    });
    const stale = pages.flatMap((page) => page.stale);
    for (let from = 0; from < stale.length; from += PAGE_NAMES) {
      const chunk = stale.slice(from, from + PAGE_NAMES);
      for (const slot of await pruneRecords(storeOf(target), chunk)) pruned.add(slot);
    }
    cursors = pages.filter(({ after }) => Number.isFinite(after));
  }
  return pruned;
}

function changeId({ member, entry = member, sequence }: Change): string {
  return `${sequence} ${entry}`;
}

/** Returns the sequence number up to which a page is complete. */
function completeUpTo(page: SlotChanges | undefined): number {
  return page === undefined || page.isAll ? Number.POSITIVE_INFINITY : page.upTo;
}

/** Compares source and target. If they differ only because clients keep writing, the cutover compares them again. */
export async function verify(context: MoveContext, batch: SlotBatch): Promise<void> {
  const { rows, storeOf } = context;
  let differing = batch.slots;
  for (let round = 0; round < VERIFY_ROUNDS && differing.length > 0; round += 1) {
    const rejected = await copy(context, { ...batch, slots: differing });
    restartMoves(rows, [...rejected]);
    differing = await findDifferingSlots(context, {
      ...batch,
      slots: differing.filter((slot) => !rejected.has(slot)),
    });
    const cursors = loadMoves(rows, differing).map(({ slot, cursor }) => ({ slot, after: cursor }));
    const newChanges =
      cursors.length === 0 ? [] : await changesAfter(storeOf(batch.source), cursors, 1);
    const idle = newChanges.flatMap(({ slot, changes }) => (changes.length === 0 ? [slot] : []));
    const pruned = await prune(context, { ...batch, slots: idle });
    const unexplained = idle.filter((slot) => !pruned.has(slot));
    restartMoves(rows, unexplained);
    differing = differing.filter((slot) => !unexplained.includes(slot));
  }
  const copied = loadMoves(rows, batch.slots).filter(({ step }) => step === "copied");
  updateMoves(rows, copied.map(slotOf), () => ({ step: "verified" }));
}

/** Returns the slots whose records differ between source and target. */
export async function findDifferingSlots(
  { storeOf, clock }: MoveContext,
  { source, target, slots }: SlotBatch,
): Promise<readonly number[]> {
  if (slots.length === 0) return [];
  // An expiring key counts only while it is live. Both shards retain it for a while after it expires, which tolerates
  // clock skew between them.
  const fromMs = clock() + TOMBSTONE_MS;
  const [sourceDigests, targetDigests] = await Promise.all([
    readDigests(storeOf(source), slots, fromMs),
    readDigests(storeOf(target), slots, fromMs),
  ]);
  return slots.filter((_, index) => sourceDigests[index] !== targetDigests[index]);
}

export function restartMoves(rows: DirectoryRows, slots: readonly number[]): void {
  updateMoves(rows, slots, ({ restarts }) => ({ step: "planned", restarts: restarts + 1 }));
}

export function updateMoves(
  rows: DirectoryRows,
  slots: readonly number[],
  getUpdate: (move: Move) => Partial<Move>,
): void {
  for (const move of loadMoves(rows, slots)) rows.saveMove({ ...move, ...getUpdate(move) });
}

export function loadMoves(rows: DirectoryRows, slots: readonly number[]): readonly Move[] {
  return slots.flatMap((slot) => rows.move(slot) ?? []);
}

export function slotOf({ slot }: { readonly slot: number }): number {
  return slot;
}
