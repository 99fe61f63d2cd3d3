/**
 * @module
 * Decides which shard owns which slots: when the directory starts for the first time, when a shard is added, and when
 * one is removed.
 *
 * The marks on the shards outlive the directory. If the directory starts with an empty database, it restores the owners
 * from the marks. The slots are assigned from scratch only if no shard has any mark.
 */
import type { StoreShard } from "../../shared/config/databases.ts";
import {
  type Assignment,
  assign,
  join,
  leave,
} from "../../shared/protocols/hash-ring/assignment.ts";
import {
  locateSlot,
  type ShardMap,
  SLOTS,
} from "../../shared/protocols/sharding-replica/shard-map.ts";
import type { Mark } from "../../shared/protocols/sharding-replica/slot-marks.ts";

/** Number of configured shards that get slots on the first start. Other shards get slots when an operator adds them. */
const INITIAL_MEMBERS = 3;

export function initialMembers(shards: readonly StoreShard[]): readonly string[] {
  return shards.slice(0, INITIAL_MEMBERS).map(({ id }) => id);
}

export interface SlotOwner {
  readonly shard: string;
  /** The epoch of the mark `own`; null when the shard does not have this mark yet. */
  readonly since: number | null;
  /** The slot had data, but no shard has it any more. */
  readonly isLost?: boolean;
}

/**
 * Derives each slot's owner from the marks of all shards: the shard that owns the slot, or else the fenced shard that
 * owned it last. If there are marks but some slot has no owner, data was lost, and the result is null unless an
 * operator has accepted the loss.
 */
export function ownersByMarks(
  marks: ReadonlyMap<string, ReadonlyMap<number, Mark>>,
  members: readonly string[],
  isLossAccepted: boolean,
): readonly SlotOwner[] | null {
  const isNew = marks.values().every((shardMarks) => shardMarks.size === 0);
  const owners: SlotOwner[] = [];
  for (const [slot, shard] of assign(members, SLOTS).entries()) {
    const markedOwner = findOwner(marks, slot);
    if (markedOwner === null && !isNew && !isLossAccepted) return null;
    owners.push(markedOwner ?? { shard, since: null, isLost: !isNew });
  }
  return owners;
}

function findOwner(
  marks: ReadonlyMap<string, ReadonlyMap<number, Mark>>,
  slot: number,
): SlotOwner | null {
  for (const state of ["own", "fenced"]) {
    const [owner] = [...marks]
      .flatMap(([shard, shardMarks]) => {
        const mark = shardMarks.get(slot);
        return mark?.state === state ? [{ shard, epoch: mark.epoch }] : [];
      })
      .sort((a, b) => b.epoch - a.epoch);
    if (owner !== undefined) {
      return { shard: owner.shard, since: state === "own" ? owner.epoch : null };
    }
  }
  return null;
}

export interface SlotMove {
  readonly slot: number;
  readonly source: string;
  readonly target: string;
}

export function planMoves(
  map: ShardMap,
  kind: "join" | "leave",
  shard: string,
): readonly SlotMove[] {
  const before: Assignment = map.owners.map((_, slot) => locateSlot(map, slot).shard.id);
  const after = kind === "join" ? join(before, shard) : leave(before, shard);
  return after.flatMap((target, slot) => {
    const source = before[slot] ?? target;
    return source === target ? [] : [{ slot, source, target }];
  });
}
