/**
 * @module
 * The result of a submission, as it is stored for retries.
 *
 *     done <order> <applied> <previous or n> <score> <rank> <total>;...
 *     score_range <which>
 *     board_full
 *     board_full metadata
 *
 * Scores are in their stored form (`score-encoding.ts`). The order is stored with them, because a copy of the request
 * may arrive after the board has been recreated with the opposite order.
 */
import { integer, MalformedReply } from "../../../shared/redis/reply.ts";
import { mirrored, type Order } from "../score-encoding.ts";

export interface SubmitResult {
  /** False if the mode is `best` and the all-time score is already as good or better. */
  readonly applied: boolean;
  readonly previous: number | null;
  readonly score: number;
  readonly rank: number;
  readonly total: number;
}

export type Answer =
  | { readonly kind: "done"; readonly results: readonly SubmitResult[] }
  /** An increment would take the score out of range. `which` is the index of that submission. */
  | { readonly kind: "score_range"; readonly which: number }
  | { readonly kind: "board_full" }
  /** The store has no room for more metadata of this board. */
  | { readonly kind: "metadata_full" };

/** @throws MalformedReply if the text is not a stored result */
export function parseAnswer(text: string): Answer {
  const [kind, fact, ...rest] = text.split(" ");
  if (kind === "board_full") return { kind: fact === "metadata" ? "metadata_full" : kind };
  if (kind === "score_range") return { kind, which: integer(fact) };
  if (kind !== "done" || (fact !== "desc" && fact !== "asc")) throw new MalformedReply();
  const results = rest.join(" ").split(";");
  return { kind, results: results.map((result) => resultOf(result, fact)) };
}

function resultOf(text: string, order: Order): SubmitResult {
  const [applied, previous, score, rank, total] = text.split(" ");
  return {
    applied: applied === "1",
    previous: previous === "n" ? null : mirrored(integer(previous), order),
    score: mirrored(integer(score), order),
    rank: integer(rank),
    total: integer(total),
  };
}
