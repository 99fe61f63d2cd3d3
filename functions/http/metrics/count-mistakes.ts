/**
 * @module
 * Counts the errors of `reportMistake` for the alert. Many are thrown where no `env` or execution context is at hand, so
 * both come from the runtime's module.
 */
import { builtinModule } from "../../../shared/client/platform/builtin-module.ts";
import { mistakeHook } from "../../../shared/kernel/report-mistake.ts";
import { depsFor } from "../../runtime/deps.ts";
import { warnThrottled } from "../../runtime/log.ts";
import { tryImport, WORKERS_MODULE, type WorkersModule } from "../../runtime/wait-until.ts";
import { DEADLINE_MS_DEFAULT } from "../request/headers.ts";

export function countMistakes(): void {
  mistakeHook.tell = (error) => {
    if ("WebSocketPair" in globalThis)
      // The caller must get its own error, also at start-up, where the runtime allows no background work.
      count(error).catch(() => {});
  };
}

async function count({ message }: Error): Promise<void> {
  // The error may end the request at once, so the synchronous lookup comes first.
  const { env, waitUntil } =
    builtinModule<WorkersModule>(WORKERS_MODULE) ?? (await tryImport(WORKERS_MODULE)) ?? {};
  if (env === undefined || waitUntil === undefined) return;
  const { metrics, flush } = depsFor(env, { deadlineMs: DEADLINE_MS_DEFAULT, waitUntil }).isolate;
  if (flush === null) return;
  metrics.countFailure("library.usage", "usage_error");
  flush.plan(waitUntil);
  // The app may have caught the error.
  warnThrottled(`The alert usage_error fires for this mistake: ${message}`);
}
