/**
 * @module
 * Generates the table of causes in `docs/on-call.md`, from comments beside the code that raises them:
 *
 *     // @alert redis_full, postgres_full: What users see, and why | What to do
 */
import { PERMANENT_CAUSES } from "../../shared/protocols/metrics/health-signals.ts";
import { findExplanations } from "./explanations.ts";

/** @throws if a cause that never resolves by itself has no comment */
export function alertTable(sources: readonly string[]): string {
  const rows = findExplanations("alert", sources).map(
    ({ name, text }) => `| ${name.replace(/\w+/g, "`$&`")} | ${text} |`,
  );
  for (const cause of PERMANENT_CAUSES) {
    if (!rows.some((row) => row.split(" | ")[0]?.includes(`\`${cause}\``)))
      throw new Error(`${cause} needs a "// @alert ${cause}: Effect | Remedy" comment.`);
  }
  return ["| Cause | What users see, and why | What to do |", "|---|---|---|", ...rows.sort()].join(
    "\n",
  );
}
