/**
 * @module
 * Finds out which record the voters hold, and whether a majority holds the same one. It changes nothing, so it preempts
 * no writer.
 */
import { ballotMs, maxBallot } from "./ballot.ts";
import { earliestMs } from "./expiry.ts";
import {
  type Evaluation,
  MAJORITY,
  type Quorum,
  queryVoters,
  type VoterReply,
} from "./query-voters.ts";
import { type RoundFailure, toRoundFailure } from "./round-failure.ts";
import type { NoVote, ReadResult, Voter } from "./voter.ts";

export type RecordReply = Extract<ReadResult, { readonly kind: "holds" }>;

/** The part of a reply that is needed to evaluate it. */
type RecordReplyHead = Pick<RecordReply, "kind" | "epoch" | "ballot" | "nowMs">;

/** Upper bound on the time that a write takes to reach all voters. */
const IN_FLIGHT_MS = 10_000;

export const NO_VOTERS: readonly Voter[] = [];

/** Queries the voters for one record. Takes one round trip, plus a second if the first two voters differ. */
export async function queryRecord(
  quorum: Quorum,
  name: string,
): Promise<ReadDecision<RecordReply>> {
  const { decision } = await queryVoters(quorum, {
    first: MAJORITY,
    send: (voter) => voter.read(name),
    evaluate: (replies: readonly VoterReply<ReadResult>[]) =>
      evaluateReads(replies, quorum.voters.length, quorum.attempts.clock()),
  });
  return decision;
}

export interface DivergentRead<RecordReply> {
  readonly kind: "newest";
  readonly found: RecordReply;
  readonly holders: readonly Voter[];
}

export interface MajorityRead<RecordReply> {
  readonly kind: "same";
  readonly found: RecordReply;
  readonly differing: readonly Voter[];
}

export type ReadDecision<RecordReply> =
  MajorityRead<RecordReply> | DivergentRead<RecordReply> | RoundFailure;

export function evaluateReads<RecordReply extends RecordReplyHead>(
  replies: readonly VoterReply<RecordReply | NoVote>[],
  voters: number,
  nowMs: number,
): Evaluation<ReadDecision<RecordReply>> | null {
  const recordReplies = replies.flatMap(({ result }) => (result?.kind === "holds" ? [result] : []));
  // A voter in an earlier epoch may have been replaced. A full round updates it, or finds that it has no vote.
  const epoch = recordReplies.reduce((latest, result) => maxBallot(latest, result.epoch), "");
  const currentReplies = recordReplies.filter((result) => result.epoch === epoch);
  const majorityReply = currentReplies.find((candidate, at) =>
    currentReplies.some(({ ballot }, to) => to > at && ballot === candidate.ballot),
  );
  if (majorityReply !== undefined) {
    const differing =
      replies.length === MAJORITY ? NO_VOTERS : findStaleVoters(majorityReply, replies, nowMs);
    const found = {
      ...majorityReply,
      nowMs: earliestMs(currentReplies.filter(({ ballot }) => ballot === majorityReply.ballot)),
    };
    return { kind: "final", decision: { kind: "same", found, differing } };
  }
  if (currentReplies.length >= MAJORITY) {
    const found = currentReplies.reduce((newest, candidate) =>
      candidate.ballot > newest.ballot ? candidate : newest,
    );
    const holders = replies.flatMap(({ voter, result }) => (result === found ? [voter] : []));
    return { kind: "provisional", decision: { kind: "newest", found, holders } };
  }
  const pendingCount = voters - replies.length;
  return currentReplies.length + pendingCount < MAJORITY
    ? { kind: "final", decision: toRoundFailure(replies) }
    : null;
}

function findStaleVoters(
  { epoch, ballot }: RecordReplyHead,
  replies: readonly VoterReply<RecordReplyHead | NoVote>[],
  nowMs: number,
): readonly Voter[] {
  return replies.flatMap(({ voter, result }) => {
    if (result?.kind !== "holds" || result.epoch !== epoch || result.ballot === ballot) return [];
    return nowMs - ballotMs(maxBallot(result.ballot, ballot)) > IN_FLIGHT_MS ? [voter] : [];
  });
}
