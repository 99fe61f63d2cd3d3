import { backOffAfterNoResponse } from "./back-off.ts";
import { type Quorum, queryVoters, type VoterQuery } from "./query-voters.ts";
import {
  type FailureReason,
  NoAgreement,
  type RoundFailure,
  toRoundFailure,
  updateFailureReason,
} from "./round-failure.ts";
import type { NoVote, Voter } from "./voter.ts";

const POLLS_MAX = 50;

/**
 * Repeats a query until enough voters return a usable reply, or the deadline passes.
 * @throws NoAgreement
 */
export async function queryUntilQuorum<Result extends { readonly kind: string }, Decision>(
  quorum: Quorum,
  query: VoterQuery<
    Result,
    RoundFailure | { readonly kind: "answered"; readonly decision: Decision }
  >,
): Promise<Decision> {
  const { attempts } = quorum;
  let failure: FailureReason = { reason: "deadline" };
  for (let polls = 1; ; polls += 1) {
    const { decision: outcome } = await queryVoters(quorum, query);
    if (outcome.kind === "answered") return outcome.decision;
    const isPastDeadline = attempts.deadline.remainingMs() <= 0;
    failure = updateFailureReason(failure, outcome, isPastDeadline);
    if (outcome.isFinal || polls === POLLS_MAX || isPastDeadline) {
      throw new NoAgreement(failure.reason, "not_applied", failure.cause);
    }
    await backOffAfterNoResponse(attempts, polls);
  }
}

/**
 * Repeats a read until any one voter that has its data responds, or the deadline passes.
 * @throws NoAgreement
 */
export function queryAnyVoter<Held extends { readonly kind: "holds" }>(
  quorum: Quorum,
  send: (voter: Voter) => Promise<Held | NoVote>,
): Promise<Held> {
  return queryUntilQuorum<Held | NoVote, Held>(quorum, {
    first: 1,
    send,
    evaluate: (replies) => {
      const result = replies.at(-1)?.result;
      if (result?.kind === "holds") {
        return { kind: "final", decision: { kind: "answered", decision: result } };
      }
      const isLast = replies.length === quorum.voters.length;
      return isLast ? { kind: "final", decision: toRoundFailure(replies, replies.length) } : null;
    },
  });
}
