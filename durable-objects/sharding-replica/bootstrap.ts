/**
 * @module
 * Bootstraps the directory, and recovers after a shard has lost its data.
 *
 * The owners are decided and saved first, then the shards are notified, then the Workers, so the directory can crash at
 * any point and resume from there.
 */
import type { StoreShard } from "../../shared/config/databases.ts";
import {
  hasLost,
  readShardState,
  type ShardState,
  type ShardStore,
} from "../../shared/protocols/sharding-replica/shard-state.ts";
import { restoreSourceOwnership } from "./cutover.ts";
import { initialMembers, ownersByMarks } from "./ownership.ts";
import { ALL_MARK_STATES, mark } from "./redis/migration-scripts.ts";
import type { DirectoryRows, OwnerRow, ShardRow } from "./rows.ts";

export interface BootstrapDeps {
  readonly rows: DirectoryRows;
  readonly shards: readonly StoreShard[];
  readonly storeOf: (shard: string) => ShardStore;
  readonly storeAt: (database: string, shard: string) => ShardStore;
}

/** Assigns the slots. Returns false if the marks on the shards show a loss that no operator has accepted. */
export async function bootstrap(deps: BootstrapDeps, isLossAccepted: boolean): Promise<boolean> {
  const { rows, shards, storeAt } = deps;
  if (!rows.isBegun()) {
    const marks = new Map(
      await Promise.all(
        shards.map(async ({ id, primary }) => {
          const state = await readShardState(storeAt(primary, id));
          return [id, state.marks] as const;
        }),
      ),
    );
    const owners = ownersByMarks(marks, initialMembers(shards), isLossAccepted);
    if (owners === null) return false;
    const all = [...marks.values()].flatMap((shardMarks) => [...shardMarks.values()]);
    rows.begin(all.reduce((highest, { epoch }) => Math.max(highest, epoch), 0));
    const members = new Set(owners.map(({ shard }) => shard));
    for (const { id } of shards) if (members.has(id)) addShard(rows, id);
    const epoch = rows.nextEpoch();
    const emptyEpoch = owners.some(({ isLost }) => isLost) ? rows.nextEmptyEpoch() : epoch;
    for (const [slot, { shard, since, isLost }] of owners.entries()) {
      rows.saveOwner(slot, shard, since ?? (isLost ? emptyEpoch : epoch));
    }
  }
  await markOwners(deps, rows.owners());
  rows.publish(() => {});
  return true;
}

export function addShard(rows: DirectoryRows, id: string): void {
  const position = rows.shards().length;
  rows.saveShard({ id, position, incarnation: rows.nextEpoch(), promoted: "", isDown: 0 });
}

/** Sets the ownership mark of each shard's slots, with one call per shard and epoch. Idempotent. */
async function markOwners({ storeOf }: BootstrapDeps, owners: readonly OwnerRow[]): Promise<void> {
  const groups = new Map<string, { shard: string; since: number; slots: number[] }>();
  for (const { slot, shard, since } of owners) {
    const group = groups.get(`${shard} ${since}`) ?? { shard, since, slots: [] };
    groups.set(`${shard} ${since}`, group);
    group.slots.push(slot);
  }
  const after = ["absent", "fenced"] as const;
  await Promise.all(
    [...groups.values()].map(({ shard, since, slots }) =>
      mark(storeOf(shard), slots, { epoch: since, state: "own", after }),
    ),
  );
}

/**
 * Resumes serving slots that their shard has lost. A slot that had just moved there returns to its source, if the
 * source still has the data. A database that was replaced and is configured again resumes with its old data. All other
 * slots start empty. Returns the number of empty slots, including those of earlier calls that failed halfway.
 */
export async function acceptLoss(deps: BootstrapDeps): Promise<number> {
  const { rows, storeOf } = deps;
  const owners = rows.owners();
  // Read all shards first, so that nothing changes if one of them is down.
  const shards = await Promise.all(
    rows.shards().flatMap((shard) => {
      const owned = owners.filter((owner) => owner.shard === shard.id);
      if (owned.length === 0) return [];
      return readShardState(storeOf(shard.id)).then((state) => ({ shard, owned, state }));
    }),
  );
  let emptySlots = 0;
  for (const shard of shards) emptySlots += await acceptLossOf(deps, shard);
  rows.forgetEmptyEpochs();
  return emptySlots;
}

interface InspectedShard {
  readonly shard: ShardRow;
  readonly owned: readonly OwnerRow[];
  readonly state: ShardState;
}

async function acceptLossOf(
  deps: BootstrapDeps,
  { shard, owned, state }: InspectedShard,
): Promise<number> {
  const { rows, storeOf } = deps;
  const unreported = rows.emptyEpochs();
  const missing: number[] = [];
  const stale: number[] = [];
  for (const owner of owned) {
    const slotMark = state.marks.get(owner.slot);
    // An `importing` or `gone` slot has only some of its keys, if any.
    const hasKeys = slotMark?.state === "own" || slotMark?.state === "fenced";
    if (slotMark !== undefined && unreported.includes(slotMark.epoch)) missing.push(owner.slot);
    else if (hasLost(state, owner)) (hasKeys ? stale : missing).push(owner.slot);
  }
  if (missing.length + stale.length === 0) return 0;
  // Allocated before the epoch of the marks, because a directory that is rebuilt from the marks must not reuse this
  // number.
  const incarnation = rows.nextEpoch();
  const empty = await returnToSources(deps, shard.id, missing);
  const groups = [
    { slots: empty, epoch: rows.nextEmptyEpoch() },
    { slots: stale, epoch: rows.nextEpoch() },
  ].filter(({ slots }) => slots.length > 0);
  for (const { slots, epoch } of groups) {
    await mark(storeOf(shard.id), slots, { epoch, state: "own", after: ALL_MARK_STATES });
  }
  rows.publish(() => {
    rows.saveShard({ ...shard, incarnation });
    for (const { slots, epoch } of groups) {
      for (const slot of slots) rows.saveOwner(slot, shard.id, epoch);
    }
  });
  console.warn(
    `A bootstrap accepted the loss of the shard "${shard.id}": ${empty.length} slots have lost their keys, and ${stale.length} have gone back to older data.`,
  );
  return empty.length;
}

/**
 * Gives slots that had just moved to the shard back to their sources. Returns the remaining slots, which have no
 * source.
 */
async function returnToSources(
  deps: BootstrapDeps,
  shard: string,
  slots: readonly number[],
): Promise<readonly number[]> {
  const remainingSlots = new Set(slots);
  const moved = deps.rows
    .moves()
    .filter(
      ({ slot, target, step }) =>
        remainingSlots.has(slot) && target === shard && step === "switched",
    );
  for (const source of new Set(moved.map((move) => move.source))) {
    const sourceSlots = moved.flatMap((move) => (move.source === source ? [move.slot] : []));
    const empty = await restoreSourceOwnership(deps, { source, slots: sourceSlots });
    for (const slot of sourceSlots) if (!empty.includes(slot)) remainingSlots.delete(slot);
  }
  return [...remainingSlots];
}
