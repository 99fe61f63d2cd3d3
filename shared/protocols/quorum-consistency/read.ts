/**
 * @module
 * A linearizable read. Two voters that hold the same record are enough, so the read queries two, in one round trip. If
 * they differ, it queries the third one too. If no two agree, the newest record is first sent to the other voters (read
 * repair), so that no later read returns an older one.
 *
 * Invariants:
 *
 * 1. The returned record is chosen, and no newer one was chosen before the read began: a write that was acknowledged by
 *    then is on two voters, so no two voters hold an older record.
 * 2. A record is repaired by sending it again under its own ballot. That is always safe and preempts no writer. A full
 *    round with a new ballot is needed only when a voter has promised a higher ballot to a proposer that did not
 *    proceed.
 * 3. A value that has expired is deleted before it is reported as missing (invariant 5 of `agree.ts`). This does not
 *    preempt writers either, and needs a full round only in the same case.
 */
import { agree } from "./agree.ts";
import { backOff, backOffAfterNoResponse } from "./back-off.ts";
import { ballotMs } from "./ballot.ts";
import { deleteExpired, hasExpired, remainingTtlMs, withoutContent } from "./expiry.ts";
import {
  type DivergentRead,
  type MajorityRead,
  NO_VOTERS,
  queryRecord,
  type RecordReply,
} from "./query-record.ts";
import { queryAnyVoter } from "./query-until-quorum.ts";
import { MAJORITY, type Quorum } from "./query-voters.ts";
import { type RecordHead, type VotedRecord, versionOf } from "./record.ts";
import { accept } from "./round.ts";
import { NoAgreement } from "./round-failure.ts";
import type { Voter } from "./voter.ts";

export interface ReadRecord {
  readonly record: VotedRecord;
  /** The value's remaining lifetime. Null if there is no value or it never expires. */
  readonly expiresInMs: number | null;
}

export interface QuorumRead extends ReadRecord {
  /** Number of voters that are known to hold the record. */
  readonly acks: number;
  /** Number of those voters that this read repaired. */
  readonly repaired: number;
  /**
   * Voters that differ from the majority although no write is in flight, which means that a voter has missed a write.
   */
  readonly differing: readonly Voter[];
}

/** After this many reads that were preempted or got no response, the read falls back to a full round. */
const READ_ATTEMPTS_MAX = 3;

/**
 * The limit that replaces `READ_ATTEMPTS_MAX` while the read waits for another proposer to replace or delete an expired value.
 */
const EXPIRY_READ_ATTEMPTS_MAX = 8;
/**
 * Longer than most rounds take with nearby voters. After this time, the proposer that holds a promise has probably
 * given up.
 */
const PROPOSER_TIMEOUT_MS = 200;

/** @throws NoAgreement */
export async function read(quorum: Quorum, name: string): Promise<QuorumRead> {
  const { attempts } = quorum;
  let readsMax = READ_ATTEMPTS_MAX;
  let isExpired = false;
  let expiredBallot: string | undefined;
  for (let attempt = 0; attempt < readsMax; attempt += 1) {
    const startedMs = attempts.clock();
    const decision = await queryRecord(quorum, name);
    if (decision.kind === "round-failed") {
      if (!decision.isSilent || decision.isFinal) break;
      await backOffAfterNoResponse(attempts, attempt);
      continue;
    }
    const majorityRead = await ensureMajority(quorum, name, decision);
    const { record, nowMs, epoch, ballot } = decision.found;
    isExpired = hasExpired(versionOf(record), nowMs);
    if (majorityRead !== null) {
      const [promised = null] = isExpired
        ? await deleteExpired(quorum, [{ name, epoch, ballot }])
        : [];
      if (promised === null) return majorityRead;
      if (
        attempts.clock() - ballotMs(promised) >
        Math.max(PROPOSER_TIMEOUT_MS, quorum.peers.timeoutMs)
      )
        break;
      // Waiting is pointless if the next value has already expired too.
      expiredBallot ??= ballot;
      readsMax = ballot === expiredBallot ? EXPIRY_READ_ATTEMPTS_MAX : READ_ATTEMPTS_MAX;
    }
    await backOff(attempts, attempt, attempts.clock() - startedMs);
  }
  const resultOf = (found: RecordHead, nowMs: number | null) => ({
    record: found as VotedRecord,
    left: remainingTtlMs(versionOf(found), nowMs),
  });
  const { result, acks, wasChosen } = await agree(
    quorum,
    name,
    (found, _ballot, nowMs) => ({ record: null, result: resultOf(found, nowMs) }),
    // Any other proposer's record will do, so the read need not win a round of its own.
    { withContent: true, decidedBy: resultOf },
  );
  const { record, left } = result;
  // Stays positive even if one node's clock is past the expiry, because the quorum has decided that the value exists.
  const expiresInMs = left === null ? null : Math.max(1, left);
  // At least one of the acknowledging voters already held the record.
  const repaired = wasChosen || isExpired ? 0 : acks - 1;
  return { record, expiresInMs, acks, repaired, differing: NO_VOTERS };
}

/** Ensures that a majority holds the record. Returns null if a writer preempted the repair. */
async function ensureMajority(
  quorum: Quorum,
  name: string,
  decision: MajorityRead<RecordReply> | DivergentRead<RecordReply>,
): Promise<QuorumRead | null> {
  const found = toVisibleRecord(decision.found);
  if (decision.kind === "same") {
    return { ...found, acks: MAJORITY, repaired: 0, differing: decision.differing };
  }
  const acks = await repairRecord(quorum, name, decision);
  if (acks === null) return null;
  return { ...found, acks, repaired: acks - decision.holders.length, differing: NO_VOTERS };
}

/**
 * Sends the newest record to the voters that lack it. Returns how many voters then hold it, or null if a writer
 * preempted the repair.
 */
async function repairRecord(
  quorum: Quorum,
  name: string,
  { found, holders }: DivergentRead<RecordReply>,
): Promise<number | null> {
  const voters = quorum.voters.filter((voter) => !holders.includes(voter));
  const proposed = { ...found, expiresAtMs: null };
  const accepted = await accept({ ...quorum, voters }, name, proposed, holders.length);
  return accepted.kind === "accepted" ? accepted.acks : null;
}

/** Returns what the first responding node holds. That may be a stale record, or one that is never chosen. */
export async function readAny(quorum: Quorum, name: string): Promise<ReadRecord> {
  try {
    return toVisibleRecord(await queryAnyVoter(quorum, (voter) => voter.read(name)));
  } catch (error) {
    if (!(error instanceof NoAgreement)) throw error;
    const { reason } = error;
    const isNodeFailure = reason !== "deadline" && reason !== "subrequest_limit";
    throw new NoAgreement(isNodeFailure ? "too_few_nodes" : reason, "not_applied", error.cause);
  }
}

/** Returns a node's record, treating it as deleted if it has expired by that node's clock. */
export function toVisibleRecord({
  record,
  nowMs,
}: Pick<RecordReply, "record" | "nowMs">): ReadRecord {
  const version = versionOf(record);
  return hasExpired(version, nowMs)
    ? { record: withoutContent(record), expiresInMs: null }
    : { record, expiresInMs: remainingTtlMs(version, nowMs) };
}
