/**
 * @module
 * Reads keys. A session that has found a key expired does not see its value again, even if the clocks of the databases
 * differ.
 */
import { timeOfStripe } from "../../shared/protocols/sharding-replica/sequence.ts";
import type { Session } from "./consistency-token.ts";
import type { ShardingContext } from "./context.ts";
import {
  type QueryResult,
  queryShards,
  type ReadFrom,
  type UnservedResult,
} from "./query-shards.ts";
import { type Member, readRecords, type ShardRead } from "./redis/records.ts";

/** Maximum bytes of base64 values in one reply from a database. */
const REPLY_BYTES_MAX = 4 * 1024 * 1024;

export type FoundRecord = NonNullable<ShardRead["found"]> & {
  /** Missing when the key does not expire. */
  readonly expiresInMs?: number;
};

export type ShardReadResult =
  | {
      readonly kind: "read";
      readonly found: FoundRecord | null;
      readonly servedBy: Extract<QueryResult<unknown>, { readonly kind: "read" }>["servedBy"];
    }
  | UnservedResult;

export interface ReadResults {
  /** The result of each key, by `Member.member`. */
  readonly reads: ReadonlyMap<string, ShardReadResult>;
  /** Data that the session had seen is lost. */
  readonly isReset: boolean;
}

/** Reads the keys. Takes one round trip, plus a second for keys that a replica could not serve. */
export async function readAll(
  context: ShardingContext,
  session: Session,
  members: readonly Member[],
  from: ReadFrom,
  bytesMax: number = REPLY_BYTES_MAX,
): Promise<ReadResults> {
  const { results, isReset } = await queryShards<Member, ShardRead>(context, session, {
    queries: members,
    from,
    execute: (redis, keys, batch, timeoutMs) =>
      readRecords(redis, keys, { members: batch, bytesMax, timeoutMs }),
  });
  const reads = new Map<string, ShardReadResult>();
  for (const [{ member }, result] of results) {
    if (result.kind !== "read") reads.set(member, result);
    else {
      const { shardReply, servedBy } = result;
      reads.set(member, {
        kind: "read",
        found: recordUnlessExpired(session, shardReply),
        servedBy,
      });
    }
  }
  return { reads, isReset };
}

function recordUnlessExpired(
  session: Session,
  { found, expiry, last }: ShardRead,
): FoundRecord | null {
  if (expiry === null) return found;
  const { atMs } = expiry;
  const nowMs = timeOfStripe(last, expiry.nowMs);
  const hasExpired = session.isOver({ atMs, nowMs });
  return found === null || hasExpired ? null : { ...found, expiresInMs: atMs - nowMs };
}
