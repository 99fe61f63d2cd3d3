import type { Problem } from "../../../shared/client/problem.ts";
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import { problemParts } from "../../runtime/problem-reply.ts";

/** The error for a call to a pattern that this Worker has not bundled. */
export function missingPattern(id: string | undefined): Problem {
  const advice = `Pass the pattern ${id} to patternsOf. List it in your tooling mount too, or backups will miss its data. Operations outside the ten patterns need a deployed service.`;
  return JSON.parse(problemParts(reportMistake(new NotConfigured(advice)).problem).body);
}
