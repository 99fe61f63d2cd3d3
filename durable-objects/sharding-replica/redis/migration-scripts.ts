/**
 * @module
 * Typed wrappers of the scripts that the directory runs on the shards. Every call is safe to retry. A call that arrives
 * after the slot got a newer mark changes nothing. Only an import needs free space.
 */

import { FENCE_RETENTION_MS } from "../../../shared/protocols/records/write-conditions.ts";
import {
  parseMemberName,
  withExpiring,
} from "../../../shared/protocols/sharding-replica/expiring.ts";
import type { ShardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { TOMBSTONE_MS } from "../../../shared/protocols/sharding-replica/sequence.ts";
import { stripeOf } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import type { ShardStore } from "../../../shared/protocols/sharding-replica/shard-state.ts";
import {
  type Mark,
  type MarkState,
  parseMark,
} from "../../../shared/protocols/sharding-replica/slot-marks.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { evenIfFull } from "../../../shared/redis/even-if-full.ts";
import type { RedisReply } from "../../../shared/redis/port.ts";
import { integer, list, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import leftoversSource from "./clean-expiry-index.lua";
import digestSource from "./digest.lua";
import exportSource from "./export.lua";
import importSource from "./import.lua";
import changesSource from "./list-changes.lua";
import pruneSource from "./prune.lua";
import removeSource from "./remove.lua";
import markSource from "./set-slot-marks.lua";

export const ALL_MARK_STATES = ["absent", "own", "fenced", "importing", "gone"] as const;

export interface NewMark {
  readonly epoch: number;
  /** With `absent`, the shard rejects the slot as if it had no mark, until an operator accepts the loss. */
  readonly state: MarkState | "absent";
  /** The new mark is set only on slots that are currently in one of these states. */
  readonly after: readonly (MarkState | "absent")[];
  /** The sequence number that the previous owner of the slots had reached. */
  readonly reached?: number;
  /** By slot, the lowest epoch that the new mark may replace. An older mark is the only sign of outdated data. */
  readonly since?: readonly number[];
}

/** Sets the marks of slots. Returns the marks that it did not replace, by slot. */
export async function mark(
  { redis, keys }: ShardStore,
  slots: readonly number[],
  { epoch, state, after, reached = 0, since = [] }: NewMark,
): Promise<ReadonlyMap<number, Mark | null>> {
  const stripes = [...new Set(slots.map(stripeOf))];
  const toSlots = (stripe: number) =>
    slots
      .filter((slot) => stripeOf(slot) === stripe)
      .map((slot) => `${slot}:${since[slot] ?? 0}`)
      .join(" ");
  return await runMark(
    evenIfFull(redis),
    stripes.map((stripe) => keys.stripe(stripe)),
    [epoch, state, after.join(" "), reached, ...stripes.map(toSlots)],
  );
}

const runMark = defineScript<string[], (string | number)[], ReadonlyMap<number, Mark | null>>(
  withClock(markSource),
  (reply) => {
    const rejected = list(reply);
    return new Map(
      rejected.flatMap((slot, index) =>
        index % 2 === 0 ? [[integer(slot), parseMark(text(rejected[index + 1]))] as const] : [],
      ),
    );
  },
);

export interface Change {
  readonly slot: number;
  readonly member: string;
  /** The member's entry in the expiry index, if it was found there. */
  readonly entry?: string;
  readonly sequence: number;
}

export interface SlotChanges {
  readonly slot: number;
  readonly mark: Mark | null;
  /** Sorted by ascending sequence number. */
  readonly changes: readonly Change[];
  /** A copy that includes these changes is complete up to this sequence number. */
  readonly upTo: number;
  /** False when the shard has more changes. */
  readonly isAll: boolean;
}

export interface SlotCursor {
  readonly slot: number;
  readonly after: number;
}

/** Returns up to `max` changes of each slot after its cursor. */
export async function changesAfter(
  { redis, keys }: ShardStore,
  cursors: readonly SlotCursor[],
  max: number,
): Promise<readonly SlotChanges[]> {
  const replies = await runChanges(
    redis,
    cursors.flatMap(({ slot }) => [
      keys.stripe(slot),
      keys.live(slot),
      keys.dead(slot),
      keys.guarded(slot),
      keys.expiring(slot),
    ]),
    [max, ...cursors.flatMap(({ slot, after }) => [slot, after])],
  );
  return cursors.map(({ slot, after }, index) => {
    const [mark, last, live, dead, guarded, expiring] = list(replies[index]);
    const entries = parseChanges(slot, expiring).map((change) => {
      return { ...change, member: parseMemberName(change.member), entry: change.member };
    });
    const changesByIndex = [
      ...[live, dead, guarded].map((members) => parseChanges(slot, members)),
      entries,
    ];
    const all = changesByIndex.flat().sort((a, b) => a.sequence - b.sequence);
    const changes = all.slice(0, max);
    const isAll = changesByIndex.every(({ length }) => length < max) && all.length <= max;
    const lastSequence = changes.at(-1)?.sequence ?? after;
    const upTo = isAll ? Math.max(nullable(last, integer) ?? 0, lastSequence) : lastSequence;
    return { slot, mark: parseMark(nullable(mark, text) ?? ""), changes, upTo, isAll };
  });
}

const runChanges = defineScript<string[], number[], readonly RedisReply[]>(changesSource, list);

function parseChanges(slot: number, reply: RedisReply | undefined): readonly Change[] {
  const pairs = list(reply);
  return pairs.flatMap((member, index) =>
    index % 2 === 0 ? [{ slot, member: text(member), sequence: integer(pairs[index + 1]) }] : [],
  );
}

/**
 * The stored fields of a record: change ID, recent writes, version, type, value, expiry. Null when it does not exist.
 */
export type RawRecord = readonly string[] | null;

/** Reads these records in order, and stops once their values total `bytesMax` bytes. Always reads at least one. */
export function exportRecords(
  { redis, keys }: ShardStore,
  members: readonly string[],
  bytesMax: number,
): Promise<readonly RawRecord[]> {
  return runExport(redis, members.map(keys.record), [bytesMax]);
}

const runExport = defineScript<string[], [number], readonly RawRecord[]>(exportSource, (reply) =>
  list(reply).map((record) => {
    const fields = list(record);
    return fields[0] === null ? null : fields.map((field) => nullable(field, text) ?? "");
  }),
);

export interface ImportedRecord {
  readonly slot: number;
  /** The slot must have the mark `importing` of this epoch. */
  readonly epoch: number;
  readonly member: string;
  readonly record: readonly string[];
}

/** Copies records to a shard. Returns the slots that reject them. */
export function importRecords(
  { redis, keys }: ShardStore,
  records: readonly ImportedRecord[],
): Promise<ReadonlySet<number>> {
  return runImport(redis, recordKeys(keys, records), [
    TOMBSTONE_MS,
    FENCE_RETENTION_MS,
    ...records.flatMap(({ slot, epoch, member, record }) => [
      slot,
      `${epoch} importing`,
      member,
      ...record,
    ]),
  ]);
}

const runImport = defineScript<string[], (string | number)[], ReadonlySet<number>>(
  withExpiring(importSource),
  toSlots,
);

/** Deletes records. Returns the slots whose mark is not `gone` of this epoch; nothing is deleted there. */
export function removeRecords(
  { redis, keys }: ShardStore,
  epoch: number,
  records: readonly Pick<Change, "slot" | "member" | "entry">[],
): Promise<ReadonlySet<number>> {
  const args = records.flatMap(({ slot, member, entry = "" }) => [slot, member, entry]);
  return runRemove(evenIfFull(redis), recordKeys(keys, records), [`${epoch} gone`, ...args]);
}

const runRemove = defineScript<string[], (string | number)[], ReadonlySet<number>>(
  removeSource,
  toSlots,
);

/**
 * Deletes copied values that still have these sequence numbers. Returns the slots in which something was deleted.
 * @param records `epoch` is the epoch of the slot's `importing` mark
 */
export function pruneRecords(
  { redis, keys }: ShardStore,
  records: readonly (Change & Pick<ImportedRecord, "epoch">)[],
): Promise<ReadonlySet<number>> {
  const args = records.flatMap(({ slot, epoch, member, entry = "", sequence }) => {
    return [slot, `${epoch} importing`, member, entry, sequence];
  });
  return runPrune(evenIfFull(redis), recordKeys(keys, records), args);
}

const runPrune = defineScript<string[], (string | number)[], ReadonlySet<number>>(
  pruneSource,
  toSlots,
);

/** Removes entries from the expiry index, unless they still match their records. */
export function removeStaleIndexEntries(
  { redis, keys }: ShardStore,
  changes: readonly Pick<Change, "slot" | "member" | "entry">[],
): Promise<null> {
  const stored = changes.flatMap(({ slot, member }) => [keys.expiring(slot), keys.record(member)]);
  return runLeftovers(
    evenIfFull(redis),
    stored,
    changes.map(({ entry = "" }) => entry),
  );
}

const runLeftovers = defineScript<string[], string[], null>(leftoversSource, () => null);

function toSlots(reply: RedisReply): ReadonlySet<number> {
  return new Set(list(reply).map(integer));
}

function recordKeys(keys: ShardKeys, records: readonly Pick<Change, "slot" | "member">[]) {
  return records.flatMap(({ slot, member }) => [
    keys.stripe(slot),
    keys.live(slot),
    keys.dead(slot),
    keys.guarded(slot),
    keys.expiring(slot),
    keys.record(member),
  ]);
}

/**
 * Returns a digest of each slot. Two shards have the same digest if they have the same keys with the same last changes.
 * @param fromMs records that Redis deletes before this time are ignored
 */
export function readDigests(
  { redis, keys }: ShardStore,
  slots: readonly number[],
  fromMs: number,
): Promise<readonly string[]> {
  const indexes = slots.flatMap((slot) => [keys.live(slot), keys.expiring(slot)]);
  return runDigest(redis, indexes, [fromMs]);
}

const runDigest = defineScript<string[], [number], readonly string[]>(digestSource, (reply) =>
  list(reply).map(text),
);
