/**
 * @module
 * Hands copied slots over to their new owner. During these two short steps, no shard accepts writes to them:
 *
 * - *Fence.* The source rejects writes, the last changes are copied, and the digests must match.
 * - *Hand over.* The target gets the mark `own`, and the map names it as the owner.
 *
 * Invariants:
 *
 * 1. No two shards accept writes to the same slot. The target becomes the owner only after the source is fenced. The
 *    source regains ownership only if the target can no longer become the owner (`revokeImport`), or if no map names the
 *    target (a rollback).
 * 2. If the target does not respond, the source accepts writes again, unless the target may already own the slot.
 */
import {
  copy,
  findDifferingSlots,
  loadMoves,
  type MoveContext,
  prune,
  restartMoves,
  type SlotBatch,
  SourceLost,
  slotOf,
  updateMoves,
  whereIntact,
} from "./move-slots.ts";
import { mark } from "./redis/migration-scripts.ts";
import type { Move } from "./rows.ts";

/** Transfers the ownership of slots. This is the only step during which no shard accepts writes to them. */
export async function cutOver(context: MoveContext, batch: SlotBatch): Promise<void> {
  const { rows, clock, storeOf } = context;
  const { slots, source } = batch;
  const steps = new Set(loadMoves(rows, slots).map(({ step }) => step));
  // Catch up before writes are paused. This also detects an unresponsive shard before the pause.
  if (steps.has("verified")) {
    await copy(context, batch);
    await prune(context, { ...batch, slots: await findDifferingSlots(context, batch) });
  }
  const fencedAtMs = clock();
  const epoch = rows.nextEpoch();
  if (!steps.has("handing_over")) updateMoves(rows, slots, () => ({ step: "switching" }));
  const fence = { epoch, state: "fenced", ...whereIntact(rows) } as const;
  if ((await mark(storeOf(source), slots, fence)).size > 0) throw new SourceLost(source);
  try {
    await handOver(context, batch, epoch);
  } finally {
    rows.recordPause(clock() - fencedAtMs);
  }
}

async function handOver(context: MoveContext, batch: SlotBatch, epoch: number): Promise<void> {
  const { rows, storeOf } = context;
  const { slots, target } = batch;
  const differing = await finishCopy(context, batch);
  updateMoves(rows, slots, () => ({ step: "handing_over" }));
  const matching = slots.filter((slot) => !differing.has(slot));
  // Fencing has advanced the source's sequence number, and with it the cursor, to the source's current time.
  const reached = Math.max(0, ...loadMoves(rows, matching).map(({ cursor }) => cursor));
  const own = { epoch, state: "own", after: ["importing"], reached } as const;
  const blocked = matching.length === 0 ? differing : await mark(storeOf(target), matching, own);
  publishNewOwners(
    context,
    matching.filter((slot) => !blocked.has(slot)).map((slot) => ({ slot, since: epoch })),
  );
  await abandonCutover(
    context,
    slots.filter((slot) => differing.has(slot) || blocked.has(slot)),
  );
}

/**
 * Copies the last changes of fenced slots and returns those that still differ. If the target does not respond, the
 * source accepts writes again, unless the target may already own the slots.
 */
async function finishCopy(context: MoveContext, batch: SlotBatch): Promise<ReadonlySet<number>> {
  try {
    const rejected = await copy(context, batch);
    const differing = { ...batch, slots: await findDifferingSlots(context, batch) };
    await prune(context, differing);
    return new Set([...rejected, ...(await findDifferingSlots(context, differing))]);
  } catch (error) {
    const moves = loadMoves(context.rows, batch.slots);
    if (moves.every(({ step }) => step === "switching")) await unfenceSource(context, batch);
    throw error;
  }
}

/** Lets the source accept writes again. Requires that the target can no longer become the owner. */
export async function unfenceSource(
  { rows, storeOf }: MoveContext,
  { source, slots }: SlotBatch,
): Promise<void> {
  const since = rows.nextEpoch();
  const own = { epoch: since, state: "own", ...whereIntact(rows) } as const;
  if ((await mark(storeOf(source), slots, own)).size > 0) throw new SourceLost(source);
  rows.publish(() => {
    for (const slot of slots) rows.saveOwner(slot, source, since);
  });
  updateMoves(rows, slots, () => ({ step: "verified" }));
}

/**
 * Returns slots to their sources and restarts their moves from scratch. If the target already owns a slot, the map is
 * corrected instead, and that slot counts as switched.
 */
async function abandonCutover(context: MoveContext, slots: readonly number[]): Promise<void> {
  for (const move of loadMoves(context.rows, slots)) {
    if ((await revokeImport(context, move)) === "switched") continue;
    await unfenceSource(context, { ...move, slots: [move.slot] });
    restartMoves(context.rows, [move.slot]);
  }
}

/**
 * Makes the source the owner again after the target lost slots or never received them. The source serves what it had at
 * the switch. Returns the slots that the source no longer has.
 */
export async function restoreSourceOwnership(
  { rows, storeOf }: Pick<MoveContext, "rows" | "storeOf">,
  { source, slots }: Pick<SlotBatch, "source" | "slots">,
): Promise<readonly number[]> {
  const epoch = rows.nextEpoch();
  const own = { epoch, state: "own", after: ["fenced"] } as const;
  const rejected = await mark(storeOf(source), slots, own);
  const restoredSlots = slots.filter((slot) => !rejected.has(slot));
  rows.publish(() => {
    for (const slot of restoredSlots) rows.saveOwner(slot, source, epoch);
  });
  restartMoves(rows, restoredSlots);
  return [...rejected.keys()];
}

/**
 * Ensures that this move can no longer make the target the owner. Returns `switched` if the target already is the
 * owner.
 */
export async function revokeImport(
  context: MoveContext,
  { slot, target }: Move,
): Promise<"disowned" | "switched"> {
  const { rows, storeOf } = context;
  const rejected = await mark(storeOf(target), [slot], {
    epoch: rows.nextEpoch(),
    state: "gone",
    after: ["absent", "gone", "importing"],
  });
  const blocked = rejected.get(slot);
  if (blocked?.state !== "own") return "disowned";
  publishNewOwners(context, [{ slot, since: blocked.epoch }]);
  return "switched";
}

function publishNewOwners(
  { rows, clock }: MoveContext,
  owned: readonly { readonly slot: number; readonly since: number }[],
): void {
  if (owned.length === 0) return;
  rows.publish(() => {
    for (const { slot, since } of owned) {
      const [move] = loadMoves(rows, [slot]);
      if (move !== undefined) rows.saveOwner(slot, move.target, since);
    }
  });
  updateMoves(rows, owned.map(slotOf), () => ({ step: "switched" }));
  rows.recordSwitch(clock());
}
