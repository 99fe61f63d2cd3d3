/**
 * @module
 * The fault `rollback`: a node returns to an earlier state, as in a provider's failover. It loses only writes that both
 * other nodes hold, and no election, because the guarantees cover nothing more. In rare cases, a read that overlaps the
 * rollback still misses such a write (docs/databases.md), which the checker reports as a violation.
 *
 * Traffic continues, so the node is rolled back in parts: a partition of the ring, or a record of the quorum. Each part
 * is restored atomically, and only if it has not changed since it was compared with the other nodes.
 */
import { isDeepStrictEqual } from "node:util";
import { Redis } from "ioredis";
import * as z from "zod";
import type { StackRedis } from "../../../local/stack/stack-file.ts";
import { keyOfMember, PARTITIONS } from "../../../shared/protocols/coordinator-ring/partition.ts";
import { nodeKeys as ringKeys } from "../../../shared/protocols/coordinator-ring/redis/node-keys.ts";
import { STRIPES } from "../../../shared/protocols/quorum-consistency/node-interface.ts";
import { nodeKeys as quorumKeys } from "../../../shared/protocols/quorum-consistency/redis/node-keys.ts";

/** The fields of a hash, or the members of a sorted set with their scores. Empty if the key does not exist. */
type Fields = Readonly<Record<string, string>>;
/** A node's hashes and sorted sets of one pattern. */
type Snapshot = (key: string) => Fields;

interface StoredRecord {
  readonly keyOn: (node: string) => string;
  /** The record's member in `indexes`, the sorted sets that may list it. */
  readonly member: string;
  readonly indexes: readonly string[];
}

/** Data that goes back in time as a whole. */
interface Part {
  /** The hash that changes with every write to the part. */
  readonly key: string;
  /** The hash with the node's promises, and the fields that an election changes. */
  readonly promises: { readonly key: string; readonly fields: readonly string[] };
  /** The members of the records that the part had in a snapshot. */
  readonly savedMembers: (saved: Snapshot) => readonly string[];
  readonly records: (redis: Redis) => Promise<readonly StoredRecord[]>;
}

type Layout = (place: { instance: string; node: string }, now: Snapshot) => readonly Part[];

const ringParts: Layout = ({ instance, node }) => {
  const keysOf = ringKeys(instance);
  return Array.from({ length: PARTITIONS }, (_, partition) => {
    const [key, index] = [keysOf(node).partition(partition), keysOf(node).index(partition)];
    const toRecord = (member: string): StoredRecord => {
      return { keyOn: (on) => keysOf(on).record(keyOfMember(member)), member, indexes: [index] };
    };
    return {
      key,
      promises: { key, fields: ["epoch", "configuration"] },
      savedMembers: (saved) => Object.keys(saved(index)),
      records: async (redis) => (await redis.zrange(index, "0", "-1")).map(toRecord),
    };
  });
};

const quorumParts: Layout = ({ instance, node }, now) => {
  const keys = quorumKeys(instance, node);
  return Array.from({ length: STRIPES }).flatMap((_, stripe) => {
    const indexes = [keys.names(stripe), keys.deleted(stripe), keys.expiring(stripe)];
    return Object.keys(now(keys.names(stripe))).map((member) => ({
      key: keys.record(member),
      promises: { key: keys.mark(stripe), fields: ["epoch", "members", "floor"] },
      savedMembers: () => [],
      records: async () => [
        { keyOn: (on: string) => quorumKeys(instance, on).record(member), member, indexes },
      ],
    }));
  });
};

const LAYOUTS: Readonly<Record<string, Layout>> = {
  "coordinator-ring": ringParts,
  "quorum-consistency": quorumParts,
};

export const canRollBack = (pattern: string): boolean => Object.hasOwn(LAYOUTS, pattern);

/** A part that is being written is compared this often before it is left alone. */
const TRIES_MAX = 30;
const TIMEOUT_MS = 5_000;

export interface RollbackTarget {
  readonly pattern: string;
  readonly node: StackRedis;
  readonly others: readonly StackRedis[];
}

/** Saves the node's state. The returned function goes back to it, and returns how many records it has changed. */
export async function prepareRollback({
  pattern,
  node,
  others,
}: RollbackTarget): Promise<() => Promise<number>> {
  const match = `*:${pattern}:${node.id}:*`;
  const saved = await withConnections([node], ({ redis }) => takeSnapshot(redis, match));
  return () =>
    withConnections([node, ...others], async (own, ...peers) => {
      const now = await takeSnapshot(own.redis, match);
      const instances = new Set([...now.keys()].map((key) => key.slice(0, key.indexOf(":"))));
      const [before, after] = [lookUp(saved), lookUp(now)];
      const changed = [...instances]
        .flatMap((instance) => LAYOUTS[pattern]?.({ instance, node: node.id }, after) ?? [])
        .filter(({ key }) => !isDeepStrictEqual(before(key), after(key)));
      let undone = 0;
      for (const part of changed) {
        let count: number | null = null;
        for (let tries = 0; tries < TRIES_MAX && count === null; tries += 1)
          count = await restorePart(part, before, own, peers);
        undone += count ?? 0;
      }
      return undone;
    });
}

interface Connection {
  readonly id: string;
  readonly redis: Redis;
}

/** Returns the number of records that went back, or null if a write is in progress. */
async function restorePart(
  part: Part,
  saved: Snapshot,
  { id, redis }: Connection,
  peers: readonly Connection[],
): Promise<number | null> {
  await redis.unwatch();
  await redis.watch(part.key, part.promises.key);
  const [promises, records] = await Promise.all([
    redis.hgetall(part.promises.key),
    part.records(redis),
  ]);
  if (part.promises.fields.some((field) => promises[field] !== saved(part.promises.key)[field]))
    return 0;
  // A sweep has removed a tombstone, which the other nodes no longer hold either.
  const members = new Set(records.map(({ member }) => member));
  if (part.savedMembers(saved).some((member) => !members.has(member))) return 0;
  const undone: StoredRecord[] = [];
  const compare = async (record: StoredRecord) => {
    const [own, ...copies] = await Promise.all(
      [{ id, redis }, ...peers].map((node) => node.redis.hgetall(record.keyOn(node.id))),
    );
    if (isDeepStrictEqual({ ...own }, saved(record.keyOn(id)))) return true;
    undone.push(record);
    return copies.every((copy) => HELD_FIELDS.every((field) => copy[field] === own?.[field]));
  };
  if ((await Promise.all(records.map(compare))).includes(false)) return null;
  const transaction = redis.multi();
  for (const key of new Set([part.key, ...undone.map(({ keyOn }) => keyOn(id))])) {
    transaction.del(key);
    if (Object.keys(saved(key)).length > 0) transaction.hset(key, saved(key));
  }
  for (const { member, indexes } of undone) {
    for (const index of indexes) {
      const score = saved(index)[member];
      if (score === undefined) transaction.zrem(index, member);
      else transaction.zadd(index, score, member);
    }
  }
  return (await transaction.exec()) === null ? null : undone.length;
}

/** Another node holds a record if these fields match: its ballots in either pattern, and its recent writes. */
const HELD_FIELDS = ["epoch", "counter", "promised", "accepted", "ops"];

const SNAPSHOT_SCRIPT = `
  local found = {}
  for _, key in ipairs(redis.call('KEYS', ARGV[1])) do
    local kind = redis.call('TYPE', key).ok
    if kind == 'hash' then found[#found + 1] = { key, redis.call('HGETALL', key) } end
    if kind == 'zset' then found[#found + 1] = { key, redis.call('ZRANGE', key, 0, -1, 'WITHSCORES') } end
  end
  return found`;

const snapshotSchema = z.array(z.tuple([z.string(), z.array(z.string())]));

async function takeSnapshot(redis: Redis, match: string): Promise<ReadonlyMap<string, Fields>> {
  const found = snapshotSchema.parse(await redis.eval(SNAPSHOT_SCRIPT, 0, match));
  const toFields = (flat: readonly string[]): Fields =>
    Object.fromEntries(
      flat.flatMap((name, at) => (at % 2 === 0 ? [[name, flat[at + 1] ?? ""]] : [])),
    );
  return new Map(found.map(([key, flat]) => [key, toFields(flat)]));
}

function lookUp(found: ReadonlyMap<string, Fields>): Snapshot {
  return (key) => found.get(key) ?? {};
}

async function withConnections<Result>(
  [first, ...others]: readonly [StackRedis, ...StackRedis[]],
  use: (first: Connection, ...others: Connection[]) => Promise<Result>,
): Promise<Result> {
  const connections = [connect(first), ...others.map(connect)] as const;
  try {
    return await use(...connections);
  } finally {
    for (const { redis } of connections) redis.disconnect();
  }
}

function connect({ id, port, token }: StackRedis): Connection {
  const options = { commandTimeout: TIMEOUT_MS, retryStrategy: null, enableReadyCheck: false };
  const redis = new Redis({ ...options, port, password: token });
  // The calls fail with the same errors.
  redis.on("error", () => {});
  return { id, redis };
}
