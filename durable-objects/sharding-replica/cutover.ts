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
 *    source regains ownership only if the target can no longer become the owner (`disown`), or if no map names the
 *    target (a rollback).
 * 2. If the target does not respond, the source accepts writes again, unless the target may already own the slot.
 */
import {
  change,
  copy,
  type Lot,
  type Movers,
  movesOf,
  prune,
  restart,
  SourceLost,
  slotOf,
  unlikeOf,
} from "./move-slots.ts";
import { mark } from "./redis/migration-scripts.ts";
import type { Move } from "./rows.ts";

/** Transfers the ownership of slots. This is the only step during which no shard accepts writes to them. */
export async function cutOver(movers: Movers, lot: Lot): Promise<void> {
  const { rows, clock, storeOf } = movers;
  const { slots, source } = lot;
  const steps = new Set(movesOf(rows, slots).map(({ step }) => step));
  // Catch up before writes are paused. This also detects an unresponsive shard before the pause.
  if (steps.has("verified")) {
    await copy(movers, lot);
    await prune(movers, { ...lot, slots: await unlikeOf(movers, lot) });
  }
  const fencedAtMs = clock();
  const epoch = rows.nextEpoch();
  if (!steps.has("handing_over")) change(rows, slots, () => ({ step: "switching" }));
  const fence = { epoch, state: "fenced", after: ["own", "fenced"] } as const;
  if ((await mark(storeOf(source), slots, fence)).size > 0) throw new SourceLost(source);
  try {
    await handOver(movers, lot, epoch);
  } finally {
    rows.notePause(clock() - fencedAtMs);
  }
}

async function handOver(movers: Movers, lot: Lot, epoch: number): Promise<void> {
  const { rows, storeOf } = movers;
  const { slots, target } = lot;
  const unlike = await unlikeWhenFenced(movers, lot);
  change(rows, slots, () => ({ step: "handing_over" }));
  const whole = slots.filter((slot) => !unlike.has(slot));
  // Fencing has raised the cursor to the source's current time.
  const reached = Math.max(0, ...movesOf(rows, whole).map(({ cursor }) => cursor));
  const own = { epoch, state: "own", after: ["importing"], reached } as const;
  const inTheWay = whole.length === 0 ? unlike : await mark(storeOf(target), whole, own);
  publish(
    movers,
    whole.filter((slot) => !inTheWay.has(slot)).map((slot) => ({ slot, since: epoch })),
  );
  await abandon(
    movers,
    slots.filter((slot) => unlike.has(slot) || inTheWay.has(slot)),
  );
}

/**
 * Copies the last changes of fenced slots and returns those that still differ. If the target does not respond, the
 * source accepts writes again, unless the target may already own the slots.
 */
async function unlikeWhenFenced(movers: Movers, lot: Lot): Promise<ReadonlySet<number>> {
  try {
    const refused = await copy(movers, lot);
    const unlike = { ...lot, slots: await unlikeOf(movers, lot) };
    await prune(movers, unlike);
    return new Set([...refused, ...(await unlikeOf(movers, unlike))]);
  } catch (error) {
    const moves = movesOf(movers.rows, lot.slots);
    if (moves.every(({ step }) => step === "switching")) await giveBack(movers, lot);
    throw error;
  }
}

/** Lets the source accept writes again. Requires that the target can no longer become the owner. */
export async function giveBack({ rows, storeOf }: Movers, { source, slots }: Lot): Promise<void> {
  const since = rows.nextEpoch();
  const own = { epoch: since, state: "own", after: ["own", "fenced"] } as const;
  if ((await mark(storeOf(source), slots, own)).size > 0) throw new SourceLost(source);
  rows.publish(() => {
    for (const slot of slots) rows.saveOwner(slot, source, since);
  });
  change(rows, slots, () => ({ step: "verified" }));
}

/**
 * Returns slots to their sources and restarts their moves from scratch. If the target already owns a slot, the map is
 * corrected instead, and that slot counts as switched.
 */
async function abandon(movers: Movers, slots: readonly number[]): Promise<void> {
  for (const move of movesOf(movers.rows, slots)) {
    if ((await disown(movers, move)) === "switched") continue;
    await giveBack(movers, { ...move, slots: [move.slot] });
    restart(movers.rows, [move.slot]);
  }
}

/**
 * Makes the source the owner again after the target lost slots or never received them. The source serves what it had at
 * the switch. Returns the slots that the source no longer has.
 */
export async function takeBack(
  { rows, storeOf }: Pick<Movers, "rows" | "storeOf">,
  { source, slots }: Pick<Lot, "source" | "slots">,
): Promise<readonly number[]> {
  const epoch = rows.nextEpoch();
  const own = { epoch, state: "own", after: ["fenced"] } as const;
  const refused = await mark(storeOf(source), slots, own);
  const taken = slots.filter((slot) => !refused.has(slot));
  rows.publish(() => {
    for (const slot of taken) rows.saveOwner(slot, source, epoch);
  });
  restart(rows, taken);
  return [...refused.keys()];
}

/**
 * Ensures that this move can no longer make the target the owner. Returns `switched` if the target already is the
 * owner.
 */
export async function disown(
  movers: Movers,
  { slot, target }: Move,
): Promise<"disowned" | "switched"> {
  const { rows, storeOf } = movers;
  const refused = await mark(storeOf(target), [slot], {
    epoch: rows.nextEpoch(),
    state: "gone",
    after: ["absent", "gone", "importing"],
  });
  const inTheWay = refused.get(slot);
  if (inTheWay?.state !== "own") return "disowned";
  publish(movers, [{ slot, since: inTheWay.epoch }]);
  return "switched";
}

function publish(
  { rows, clock }: Movers,
  owned: readonly { readonly slot: number; readonly since: number }[],
): void {
  if (owned.length === 0) return;
  rows.publish(() => {
    for (const { slot, since } of owned) {
      const [move] = movesOf(rows, [slot]);
      if (move !== undefined) rows.saveOwner(slot, move.target, since);
    }
  });
  change(rows, owned.map(slotOf), () => ({ step: "switched" }));
  rows.noteSwitched(clock());
}
