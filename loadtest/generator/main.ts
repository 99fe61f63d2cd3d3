/**
 * @module
 * The built-in load generator, which runs the journeys' k6 scripts in Node. The lab uses one process for a session,
 * and sends it a job for each task. Threads and the HTTP client therefore start once, and stay warm.
 *
 * Each virtual user runs the script in its own thread (`thread.ts`, `sandbox.ts`), against the few k6 features that the
 * journeys use (`k6-modules.ts`). The main thread sends and times all requests (`connections.ts`).
 */
import type { Job, Report } from "./messages.ts";
import { ScriptRunner } from "./script-runner.ts";

const REPORT_INTERVAL_MS = 1_000;

const lines: string[] = [];
const runner = new ScriptRunner((line) => lines.push(line));

process.on("disconnect", () => process.exit());
process.on("message", async (job: Job) => {
  const report = (end: Pick<Report, "end">) =>
    process.send?.({ lines: lines.splice(0), ...end } satisfies Report);
  const timer = setInterval(report, REPORT_INTERVAL_MS, {});
  const error = await runner.run(job).then(
    () => null,
    (reason: unknown) => (reason instanceof Error ? reason.message : String(reason)),
  );
  clearInterval(timer);
  report({ end: { error } });
});
