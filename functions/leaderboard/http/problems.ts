import { problemsOf } from "../../http/problems/problem.ts";
import type { FieldError } from "../../http/problems/problem-reply.ts";
import { type BoardDefinition, differences } from "../board-config.ts";
import { SCORE_MAX } from "../score-encoding.ts";
import { BOARD_METADATA_MB_MAX, METADATA_BYTES_MAX } from "../submission/metadata.ts";
import { MEMBERS_MAX } from "../submit-scores.ts";

/** Answers with a problem that only the leaderboard has. */
export const refuse = problemsOf({
  no_such_board: {
    status: 404,
    title: "No such board",
    detail:
      "Create the board first: PUT /leaderboard/boards/{board}, or give kv.leaderboard its definition.",
    outcome: "not_applied",
  },
  no_such_member: {
    status: 404,
    title: "No such member",
    detail: "The member has no score in this ranking.",
    outcome: "not_applied",
  },
  no_such_window: {
    status: 422,
    title: "No such window",
    detail:
      "This board does not have the window that you asked for. GET /leaderboard/boards/{board} lists its windows.",
  },
  no_such_period: {
    status: 422,
    title: "No such period",
    detail:
      "A board keeps the current and the previous period of each window. None of these two ends at this time.",
    outcome: "not_applied",
  },
  bad_cursor: {
    status: 400,
    title: "Bad cursor",
    detail:
      "Send the cursor exactly as you received it, or leave it out to start at the top of the ranking.",
    errors: [{ at: "query.cursor", message: "is not a cursor of this service" }],
  },
  stale_cursor: {
    status: 400,
    title: "Stale cursor",
    detail:
      "The board was reset, the period of the window has ended, or the cursor is from another ranking. Leave the cursor out to start at the top.",
    errors: [{ at: "query.cursor", message: "belongs to another ranking, or to one that is gone" }],
  },
  board_differs: {
    status: 409,
    title: "Board differs",
    detail:
      "A board of this name exists with another configuration, and a configuration cannot be changed. Use another name, or delete the board first.",
  },
  board_full: {
    status: 409,
    title: "Board full",
    detail: `A board can have at most ${MEMBERS_MAX} members, and fewer when the store has no room for all their names and windows. Remove some members, or use another board.`,
  },
  metadata_full: {
    status: 409,
    title: "Metadata full",
    detail: `The store has no room for more metadata on this board: the metadata of all its members can have ${BOARD_METADATA_MB_MAX} MB at Upstash. Send the score without metadata, or make that of other members smaller.`,
  },
  score_range: {
    status: 422,
    title: "Score out of range",
    detail: `A score must be an integer from -${SCORE_MAX} to ${SCORE_MAX}. With mode increment, the sum must be in this range too.`,
    outcome: "not_applied",
  },
  too_large: {
    status: 413,
    title: "Too large",
    detail: `The metadata of a member must have at most ${METADATA_BYTES_MAX} bytes as JSON.`,
    outcome: "not_applied",
  },
  ambiguous: {
    status: 503,
    title: "Outcome unknown",
    detail:
      "The board was deleted while this request was running. The scores may have been counted before that. Create the board again to go on.",
    outcome: "unknown",
  },
});

/** Each field in which the board differs from the wanted one. */
export function differing(present: BoardDefinition, wanted: BoardDefinition): FieldError[] {
  return differences(present, wanted).map(({ field, present }) => ({
    at: `body.${field}`,
    message: `is ${present} on the board`,
  }));
}
