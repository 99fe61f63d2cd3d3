/**
 * @module
 * Finds out which record the voters hold, and whether a majority holds the same one. It changes nothing, so it preempts
 * no writer.
 */
import { ballotMs, later } from "./ballot.ts";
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

export interface Newest<RecordReply> {
  readonly kind: "newest";
  readonly found: RecordReply;
  readonly holders: readonly Voter[];
}

export interface Same<RecordReply> {
  readonly kind: "same";
  readonly found: RecordReply;
  readonly differing: readonly Voter[];
}

export type ReadDecision<RecordReply> = Same<RecordReply> | Newest<RecordReply> | RoundFailure;

export function evaluateReads<RecordReply extends RecordReplyHead>(
  replies: readonly VoterReply<RecordReply | NoVote>[],
  voters: number,
  nowMs: number,
): Evaluation<ReadDecision<RecordReply>> | null {
  const holding = replies.flatMap(({ result }) => (result?.kind === "holds" ? [result] : []));
  // A voter in an earlier epoch may have been replaced. A full round updates it, or finds that it has no vote.
  const epoch = holding.reduce((latest, result) => later(latest, result.epoch), "");
  const held = holding.filter((result) => result.epoch === epoch);
  const same = held.find((candidate, at) =>
    held.some(({ ballot }, to) => to > at && ballot === candidate.ballot),
  );
  if (same !== undefined) {
    const differing = replies.length === MAJORITY ? NO_VOTERS : differingFrom(same, replies, nowMs);
    const found = {
      ...same,
      nowMs: earliestMs(held.filter(({ ballot }) => ballot === same.ballot)),
    };
    return { kind: "final", decision: { kind: "same", found, differing } };
  }
  if (held.length >= MAJORITY) {
    const found = held.reduce((newest, candidate) =>
      candidate.ballot > newest.ballot ? candidate : newest,
    );
    const holders = replies.flatMap(({ voter, result }) => (result === found ? [voter] : []));
    return { kind: "leaning", decision: { kind: "newest", found, holders } };
  }
  const open = voters - replies.length;
  return held.length + open < MAJORITY
    ? { kind: "final", decision: toRoundFailure(replies) }
    : null;
}

function differingFrom(
  { epoch, ballot }: RecordReplyHead,
  replies: readonly VoterReply<RecordReplyHead | NoVote>[],
  nowMs: number,
): readonly Voter[] {
  return replies.flatMap(({ voter, result }) => {
    if (result?.kind !== "holds" || result.epoch !== epoch || result.ballot === ballot) return [];
    return nowMs - ballotMs(later(result.ballot, ballot)) > IN_FLIGHT_MS ? [voter] : [];
  });
}
