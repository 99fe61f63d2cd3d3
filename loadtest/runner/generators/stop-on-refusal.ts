/**
 * @module
 * Stops all journeys as soon as Cloudflare's edge blocks one of them, as it does at the Free plan's daily limit. Whatever
 * they receive from then on says nothing about the patterns.
 */
import type { Refusal } from "../../../local/command-support/edge-responses.ts";
import { type Output, parseOutput, type RequestRecord } from "../../protocol/k6-output.ts";
import { type Generator, LoadFailedError, type TaskRunner } from "./generator.ts";

/** The edge blocks the lab's requests, so the task was not completed. */
export class BlockedError extends LoadFailedError {}

export interface GuardedGenerator extends Generator {
  refusal(): Refusal | null;
}

/**
 * After a refusal, a load that is sent in rounds returns the requests before it, and all other tasks throw
 * `BlockedError`. A load with several callers cannot be cut, because its history would lack the writes in flight.
 */
export function stopOnRefusal(generator: Generator): GuardedGenerator {
  const blocked = new AbortController();
  let refusal: Refusal | null = null;

  const guard =
    (tasks: TaskRunner): TaskRunner["run"] =>
    async (task, hooks = {}) => {
      blocked.signal.throwIfAborted();
      const chunks: RequestRecord[][] = [];
      const onOutput = (output: Output) => {
        if (blocked.signal.aborted) return;
        refusal = output.refusal;
        chunks.push(refusal === null ? output.records : beforeFirstError(output.records));
        if (refusal === null) hooks.onOutput?.(output);
        else blocked.abort(new BlockedError("Cloudflare blocks the lab's requests."));
      };
      try {
        const signal = AbortSignal.any([blocked.signal, hooks.signal ?? blocked.signal]);
        const output = await tasks.run(task, { ...hooks, signal, onOutput });
        if (output.refusal === null) return output;
      } catch (error) {
        if (!blocked.signal.aborted) throw error;
      }
      const records = chunks.flat();
      if (task.kind === "load" && task.load.turnUrl !== undefined && records.length > 0)
        return { ...parseOutput(""), records };
      throw blocked.signal.reason;
    };

  return {
    ...generator,
    refusal: () => refusal,
    open(script) {
      const tasks = generator.open(script);
      return { close: tasks.close, run: guard(tasks) };
    },
  };
}

function beforeFirstError(records: readonly RequestRecord[]): RequestRecord[] {
  const at = records.findIndex(({ error }) => error !== null);
  return records.slice(0, at === -1 ? undefined : at);
}
