import { SILENCE_PAUSE_MS } from "./agree.ts";
import { backOff } from "./back-off.ts";
import { poll, type Question, type Quorum } from "./query-voters.ts";
import { NoAgreement, reasonAfter, type Setback } from "./round-failure.ts";

const POLLS_MAX = 50;

/**
 * Asks again while too few voters give an answer that counts, until the deadline.
 *
 * @throws NoAgreement
 */
export async function pollUntilAnswered<Answer extends { readonly kind: string }, Verdict>(
  quorum: Quorum,
  question: Question<Answer, Setback | { readonly kind: "answered"; readonly verdict: Verdict }>,
): Promise<Verdict> {
  const { attempts } = quorum;
  let reason: Setback["reason"] = "deadline";
  for (let polls = 1; ; polls += 1) {
    const { verdict } = await poll(quorum, question);
    if (verdict.kind === "answered") return verdict.verdict;
    const isTimeOver = attempts.deadline.remainingMs() <= 0;
    reason = reasonAfter(reason, verdict, isTimeOver);
    if (verdict.isFinal || polls === POLLS_MAX || isTimeOver) {
      throw new NoAgreement(reason, "not_applied");
    }
    await backOff(attempts, polls, SILENCE_PAUSE_MS);
  }
}
