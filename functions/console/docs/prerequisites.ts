/** @module Says in the API reference which request must precede an operation, so that its example works. */

/** What to do first, by the error code with which an operation fails otherwise. */
const STEPS_BY_CODE: Readonly<Record<string, string>> = {
  no_such_board: "create the board with `PUT /leaderboard/boards/{board}`",
  no_such_policy: "create the policy with `PUT /rate-limiting/policies/{policy}`",
  no_such_topic: "create the topic with `PUT /line-streams/topics/{topic}`",
  no_such_group: "create the group with `PUT /line-streams/topics/{topic}/groups/{group}`",
  no_session: "create a session with `POST /session-store/sessions`",
};

/** Returns a sentence in Markdown, or undefined if the operation needs nothing. */
export function describePrerequisites(errorCodes: readonly string[]): string | undefined {
  const steps = Object.entries(STEPS_BY_CODE).flatMap(([code, step]) =>
    errorCodes.includes(code) ? step : [],
  );
  return steps.length === 0 ? undefined : `Before you try this, ${steps.join(", and ")}.`;
}
