import { backOffAfterNoResponse } from "./back-off.ts";
import { type Quorum, queryVoters, type VoterQuery } from "./query-voters.ts";
import { NoAgreement, type RoundFailure, updateFailureReason } from "./round-failure.ts";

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
  let reason: RoundFailure["reason"] = "deadline";
  for (let polls = 1; ; polls += 1) {
    const { decision: outcome } = await queryVoters(quorum, query);
    if (outcome.kind === "answered") return outcome.decision;
    const isPastDeadline = attempts.deadline.remainingMs() <= 0;
    reason = updateFailureReason(reason, outcome, isPastDeadline);
    if (outcome.isFinal || polls === POLLS_MAX || isPastDeadline) {
      throw new NoAgreement(reason, "not_applied");
    }
    await backOffAfterNoResponse(attempts, polls);
  }
}
