import { defineProblems } from "../../http/problems/problem.ts";
import type { FieldError } from "../../runtime/problem-reply.ts";
import { type BoardDefinition, findDifferences } from "../board-config.ts";
import { SCORE_MAX } from "../score-encoding.ts";
import { BOARD_METADATA_MB_MAX, METADATA_BYTES_MAX } from "../submission.ts";
import { MEMBERS_MAX } from "../submit-scores.ts";

/** Responds with a problem specific to the leaderboard. */
export const reject = defineProblems({
  // @error no_such_board: The board does not exist in this tenant. Pass its [definition](docs/concepts.md#definitions)
  //   to `kv.leaderboard`, or create it over HTTP.
  no_such_board: {
    status: 404,
    title: "No such board",
    detail:
      "Create the board first: pass a definition to kv.leaderboard, or call PUT /leaderboard/boards/{board}.",
    outcome: "not_applied",
  },
  // @error no_such_member: The member has no score in this ranking. Check the member and the window, or submit a score
  //   first.
  no_such_member: {
    status: 404,
    title: "No such member",
    detail: "The member has no score in this ranking.",
    outcome: "not_applied",
  },
  // @error no_such_window: The board does not have this window. Use one of the windows in its definition.
  no_such_window: {
    status: 422,
    title: "No such window",
    detail:
      "The board does not have this window. Use one of the windows in its definition, which GET /leaderboard/boards/{board} returns.",
  },
  // @error no_such_period: The board does not retain this period. Read the window's current or previous period.
  no_such_period: {
    status: 422,
    title: "No such period",
    detail:
      "A board retains only the current and the previous period of each window, and neither ends at this time.",
    outcome: "not_applied",
  },
  bad_cursor: {
    status: 400,
    title: "Bad cursor",
    detail:
      "Pass the cursor exactly as you received it, or omit it to start at the top of the ranking.",
    errors: [{ at: "query.cursor", message: "is not a valid cursor" }],
  },
  // @error stale_cursor: The board was reset, the period has ended, or the cursor belongs to another ranking. Start
  //   again without a cursor.
  stale_cursor: {
    status: 400,
    title: "Stale cursor",
    detail:
      "The board was reset, the period of the window has ended, or the cursor is from another ranking. Omit the cursor to start at the top.",
    errors: [
      {
        at: "query.cursor",
        message: "belongs to another ranking, or to one that no longer exists",
      },
    ],
  },
  // @error board_differs: The board already exists with a different definition, which cannot change. Use a new name, or
  //   delete the board first.
  board_differs: {
    status: 409,
    title: "Board differs",
    detail:
      "A board with this name already exists with a different configuration, which cannot be changed. Use another name, or delete the board first.",
  },
  // @error board_full: The board has no room for another member. Remove members, or use another board.
  board_full: {
    status: 409,
    title: "Board full",
    detail: `A board can have at most ${MEMBERS_MAX} members, or fewer if their names and windows exceed the store's size limit. Remove some members, or use another board.`,
  },
  // @error metadata_full: The board's metadata has reached the database's size limit. Submit the score without
  //   metadata, or shrink that of other members.
  metadata_full: {
    status: 409,
    title: "Metadata full",
    detail: `The board's metadata has reached the store's size limit, which is ${BOARD_METADATA_MB_MAX} MB on Upstash. Submit the score without metadata, or shrink the metadata of other members.`,
  },
  // @error score_changed: The member's score is not the `ifScore` of a restore. Read it again, and retry if your change
  //   still applies.
  score_changed: {
    status: 412,
    title: "Score changed",
    detail:
      "The member's score is not ifScore. Read it again, and retry if your change still applies.",
    outcome: "not_applied",
  },
  // @error score_range: The score, or the total after an increment, is not a safe integer. Round it, or use a larger
  //   unit if it exceeds ±(2^53 − 1).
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
      "The board was deleted while this request was running. The scores may have been counted before that. Create the board again to continue.",
    outcome: "unknown",
  },
});

/** Returns an error for each field in which the board differs from the requested definition. */
export function describeDifferences(
  present: BoardDefinition,
  requested: BoardDefinition,
): FieldError[] {
  return findDifferences(present, requested).map(({ field, present }) => ({
    at: `body.${field}`,
    message: `is ${present} on the board`,
  }));
}
