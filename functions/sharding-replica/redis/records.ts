/**
 * @module
 * Typed wrappers of the two scripts that read and write keys. The caller chooses the shard. Each reply includes the
 * slot's mark, which shows whether that was the right shard.
 */

import type { Expired } from "../../../shared/kernel/attempts.ts";
import {
  conditionArgs,
  conditionalScript,
  decodeConditionReply,
} from "../../../shared/protocols/records/conditional-script.ts";
import {
  type ConditionalWrite,
  FENCE_RETENTION_MS,
} from "../../../shared/protocols/records/write-conditions.ts";
import type { Content, RecordWritten } from "../../../shared/protocols/records/write-types.ts";
import { withExpiring } from "../../../shared/protocols/sharding-replica/expiring.ts";
import type { ShardKeys } from "../../../shared/protocols/sharding-replica/keys.ts";
import { sequenceOf, TOMBSTONE_MS } from "../../../shared/protocols/sharding-replica/sequence.ts";
import {
  slotOf,
  WRITE_ATTEMPT_MS_MAX,
} from "../../../shared/protocols/sharding-replica/shard-map.ts";
import { type Mark, parseMark } from "../../../shared/protocols/sharding-replica/slot-marks.ts";
import { withClock } from "../../../shared/redis/clock.ts";
import { evenIfFull } from "../../../shared/redis/even-if-full.ts";
import { tenantKey } from "../../../shared/redis/keys.ts";
import type { RedisPort, RedisReply } from "../../../shared/redis/port.ts";
import { integer, list, MalformedReply, nullable, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { withTuples } from "../../../shared/redis/tuples.ts";
import readSource from "./read.lua";
import writeSource from "./write.lua";

const READ_SOURCE = withClock(withExpiring(readSource));
const WRITE_SOURCE = conditionalScript(withExpiring(withTuples(writeSource)));

/** The stored name of a tenant's key (`tenantKey`), and the slot that it belongs to. */
export interface Member {
  readonly member: string;
  readonly slot: number;
}

export interface MemberWrite extends Member {
  /** Null deletes the key. */
  readonly content: Content | null;
  /** The key expires after this many milliseconds. By default, it never expires. */
  readonly ttlMs?: number | undefined;
}

export type ShardWritten =
  /** This shard does not own the slot. */
  | { readonly kind: "moved"; readonly mark: Mark | null }
  | {
      readonly kind: "decided";
      readonly written: RecordWritten;
      /** The epoch of the slot's mark. */
      readonly epoch: number;
      /** The sequence number of the write in its stripe. */
      readonly sequence: number;
    };

export interface ShardWrites {
  readonly writes: readonly MemberWrite[];
  /** Shared by all writes, although each write is evaluated independently. */
  readonly conditions: ConditionalWrite;
  readonly timeoutMs: number;
  /**
   * The lowest epoch that each slot's mark may have (`ShardMap.since`), indexed by slot. By default, any epoch is
   * accepted.
   */
  readonly since?: readonly number[];
}

/** Writes records to one shard. Safe to retry: a write that was already applied returns the same reply again. */
export async function writeRecords(
  redis: RedisPort,
  keys: ShardKeys,
  { writes, conditions, timeoutMs, since = [] }: ShardWrites,
): Promise<Expired | { readonly kind: "answered"; readonly writes: readonly ShardWritten[] }> {
  const replies = await runWrite(
    writes.every(({ content }) => content === null) ? evenIfFull(redis) : redis,
    writes.flatMap(({ member, slot }) => [
      keys.stripe(slot),
      keys.record(member),
      keys.live(slot),
      keys.dead(slot),
      keys.guarded(slot),
      keys.expiring(slot),
    ]),
    [
      ...conditionArgs(conditions),
      TOMBSTONE_MS,
      FENCE_RETENTION_MS,
      ...writes.flatMap(({ member, slot, content, ttlMs = "" }) => [
        slot,
        member,
        content?.contentType ?? "",
        content?.valueBase64 ?? "",
        ttlMs,
        since[slot] ?? 0,
      ]),
    ],
    // A promotion relies on this bound, however far away the shard is.
    { timeoutMs, timeoutMaxMs: WRITE_ATTEMPT_MS_MAX },
  );
  if (replies.length !== writes.length) throw new RangeError("one reply for each write");
  const results: ShardWritten[] = [];
  for (const reply of replies) {
    if (reply.kind === "expired") return reply;
    results.push(reply);
  }
  return { kind: "answered", writes: results };
}

const runWrite = defineScript<string[], (string | number)[], readonly (Expired | ShardWritten)[]>(
  WRITE_SOURCE,
  (reply) => list(reply).map(parseWritten),
);

function parseWritten(reply: RedisReply): Expired | ShardWritten {
  const [epoch, sequence, decision] = list(reply);
  if (epoch === "moved") return { kind: "moved", mark: parseMark(text(sequence)) };
  const written = decodeConditionReply(decision ?? null);
  if (written === null) throw new MalformedReply();
  if (written.kind === "expired") return written;
  return { kind: "decided", written, epoch: integer(epoch), sequence: integer(sequence) };
}

export interface ShardRead {
  /** Null when the database has no mark for the slot. */
  readonly mark: Mark | null;
  /** The database has every change of the stripe up to this sequence number. */
  readonly last: number;
  /** The sequence number of the record's last change. */
  readonly sequence: number;
  /** Null when the key does not exist by the clock of this database. */
  readonly found: {
    readonly version: string;
    readonly contentType: string;
    /** Null when the value was left out. */
    readonly valueBase64: string | null;
  } | null;
  /** The key's expiry time, and this database's current time. Null if the key does not expire. */
  readonly expiry: { readonly atMs: number; readonly nowMs: number } | null;
}

/** A value for `bytesMax` that omits all values. */
export const NO_VALUES = -1;

export interface ShardReads {
  readonly members: readonly Member[];
  /**
   * Once the values total this many bytes, the rest are omitted. The first value is always included, except with
   * `NO_VALUES`.
   */
  readonly bytesMax: number;
  readonly timeoutMs: number;
}

export function readRecords(
  redis: RedisPort,
  keys: ShardKeys,
  { members, bytesMax, timeoutMs }: ShardReads,
): Promise<readonly ShardRead[]> {
  return runRead(
    redis,
    members.flatMap(({ member, slot }) => [keys.stripe(slot), keys.record(member)]),
    [bytesMax, ...members.map(({ slot }) => slot)],
    { timeoutMs },
  );
}

const runRead = defineScript<string[], number[], readonly ShardRead[]>(READ_SOURCE, (reply) =>
  list(reply).map(parseRead),
);

function parseRead(reply: RedisReply): ShardRead {
  const [mark, last, change, version, type, value, expiresAt, now] = list(reply);
  const sequence = nullable(last, integer) ?? 0;
  return {
    mark: parseMark(nullable(mark, text) ?? ""),
    last: sequence,
    sequence: change === null || change === undefined ? sequence : sequenceOf(text(change)),
    found:
      version === null || version === undefined
        ? null
        : {
            version: text(version),
            contentType: text(type),
            valueBase64: nullable(value, text),
          },
    expiry: expiresAt === undefined ? null : { atMs: integer(expiresAt), nowMs: integer(now) },
  };
}

/** Returns the name under which the shards store a tenant's key, and the key's slot. */
export function toMember(tenant: string, key: string): Member {
  const member = tenantKey(tenant, key);
  return { member, slot: slotOf(member) };
}
