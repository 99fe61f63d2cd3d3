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
import { flipForOrder, type Order } from "../score-encoding.ts";

export interface SubmitResult {
  /** False if the mode is `best` and the all-time score is already as good or better. */
  readonly applied: boolean;
  readonly previous: number | null;
  readonly score: number;
  readonly rank: number;
  readonly total: number;
}

export type StoredResult =
  | { readonly kind: "done"; readonly results: readonly SubmitResult[] }
  /** An increment would take the score out of range. `which` is the index of that submission. */
  | { readonly kind: "score_range"; readonly which: number }
  | { readonly kind: "board_full" }
  /** The store has no room for more metadata of this board. */
  | { readonly kind: "metadata_full" };

/** @throws MalformedReply if the text is not a stored result */
export function parseStoredResult(text: string): StoredResult {
  const [kind, detail, ...rest] = text.split(" ");
  if (kind === "board_full") return { kind: detail === "metadata" ? "metadata_full" : kind };
  if (kind === "score_range") return { kind, which: integer(detail) };
  if (kind !== "done" || (detail !== "desc" && detail !== "asc")) throw new MalformedReply();
  const results = rest.join(" ").split(";");
  return { kind, results: results.map((result) => parseSubmitResult(result, detail)) };
}

function parseSubmitResult(text: string, order: Order): SubmitResult {
  const [applied, previous, score, rank, total] = text.split(" ");
  return {
    applied: applied === "1",
    previous: previous === "n" ? null : flipForOrder(integer(previous), order),
    score: flipForOrder(integer(score), order),
    rank: integer(rank),
    total: integer(total),
  };
}
