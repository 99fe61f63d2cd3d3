/**
 * @module
 * Finds out which record the voters hold, and whether a majority holds the same one. It changes nothing, so it preempts
 * no writer.
 */
import { ballotMs, later } from "./ballot.ts";
import { earliestMs } from "./expiry.ts";
import { MAJORITY, type Opinion, type Quorum, queryVoters, type Reply } from "./query-voters.ts";
import { type RoundFailure, roundFailureOf } from "./round-failure.ts";
import type { NoVote, ReadAnswer, Voter } from "./voter.ts";

export type RecordReply = Extract<ReadAnswer, { readonly kind: "holds" }>;

/** The part of a reply that is needed to evaluate it. */
type RecordReplyHead = Pick<RecordReply, "kind" | "epoch" | "ballot" | "nowMs">;

/** Longer than a write takes to reach all voters. */
const UNDER_WAY_MS = 10_000;

export const NOBODY: readonly Voter[] = [];

/** Queries the voters for one record. Takes one round trip, plus a second if the first two voters differ. */
export async function queryRecord(quorum: Quorum, name: string): Promise<ReadVerdict<RecordReply>> {
  const { verdict } = await queryVoters(quorum, {
    first: MAJORITY,
    ask: (voter) => voter.read(name),
    judge: (replies: readonly Reply<ReadAnswer>[]) =>
      judgeReads(replies, quorum.voters.length, quorum.attempts.clock()),
  });
  return verdict;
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

export type ReadVerdict<RecordReply> = Same<RecordReply> | Newest<RecordReply> | RoundFailure;

export function judgeReads<RecordReply extends RecordReplyHead>(
  replies: readonly Reply<RecordReply | NoVote>[],
  voters: number,
  nowMs: number,
): Opinion<ReadVerdict<RecordReply>> | null {
  const answers = replies.flatMap(({ answer }) => (answer?.kind === "holds" ? [answer] : []));
  // A voter in an earlier epoch may have been replaced. A full round updates it, or finds that it has no vote.
  const epoch = answers.reduce((latest, answer) => later(latest, answer.epoch), "");
  const held = answers.filter((answer) => answer.epoch === epoch);
  const same = held.find((one, at) =>
    held.some(({ ballot }, to) => to > at && ballot === one.ballot),
  );
  if (same !== undefined) {
    const differing = replies.length === MAJORITY ? NOBODY : differingFrom(same, replies, nowMs);
    const found = {
      ...same,
      nowMs: earliestMs(held.filter(({ ballot }) => ballot === same.ballot)),
    };
    return { kind: "final", verdict: { kind: "same", found, differing } };
  }
  if (held.length >= MAJORITY) {
    const found = held.reduce((newest, one) => (one.ballot > newest.ballot ? one : newest));
    const holders = replies.flatMap(({ voter, answer }) => (answer === found ? [voter] : []));
    return { kind: "leaning", verdict: { kind: "newest", found, holders } };
  }
  const open = voters - replies.length;
  return held.length + open < MAJORITY ? { kind: "final", verdict: roundFailureOf(replies) } : null;
}

function differingFrom(
  { epoch, ballot }: RecordReplyHead,
  replies: readonly Reply<RecordReplyHead | NoVote>[],
  nowMs: number,
): readonly Voter[] {
  return replies.flatMap(({ voter, answer }) => {
    if (answer?.kind !== "holds" || answer.epoch !== epoch || answer.ballot === ballot) return [];
    return nowMs - ballotMs(later(answer.ballot, ballot)) > UNDER_WAY_MS ? [voter] : [];
  });
}
