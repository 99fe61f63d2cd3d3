/**
 * @module
 * Reads keys. A session that has found a key expired does not see its value again, even if the clocks of the databases
 * differ.
 */
import { timeOfStripe } from "../../shared/protocols/sharding-replica/sequence.ts";
import type { Session } from "./consistency-token.ts";
import type { ShardingAccess } from "./context.ts";
import { type Answer, queryShards, type ReadFrom, type Unanswered } from "./query-shards.ts";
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
      readonly servedBy: Extract<Answer<unknown>, { readonly kind: "read" }>["servedBy"];
    }
  | Unanswered;

export interface Reading {
  /** The result of each key, by `Member.member`. */
  readonly reads: ReadonlyMap<string, ShardReadResult>;
  /** Data that the session had seen is lost. */
  readonly isReset: boolean;
}

/** Reads the keys. Takes one round trip, plus a second for keys that a replica could not serve. */
export async function readAll(
  access: ShardingAccess,
  session: Session,
  members: readonly Member[],
  from: ReadFrom,
  bytesMax: number = REPLY_BYTES_MAX,
): Promise<Reading> {
  const { answers, isReset } = await queryShards<Member, ShardRead>(access, session, {
    questions: members,
    from,
    ask: (redis, keys, asked, timeoutMs) =>
      readRecords(redis, keys, { members: asked, bytesMax, timeoutMs }),
  });
  const reads = new Map<string, ShardReadResult>();
  for (const [{ member }, answer] of answers) {
    if (answer.kind !== "read") reads.set(member, answer);
    else {
      const { told, servedBy } = answer;
      reads.set(member, { kind: "read", found: unexpired(session, told), servedBy });
    }
  }
  return { reads, isReset };
}

function unexpired(session: Session, { found, expiry, last }: ShardRead): FoundRecord | null {
  if (expiry === null) return found;
  const { atMs } = expiry;
  const nowMs = timeOfStripe(last, expiry.nowMs);
  const isOver = session.isOver({ atMs, nowMs });
  return found === null || isOver ? null : { ...found, expiresInMs: atMs - nowMs };
}
