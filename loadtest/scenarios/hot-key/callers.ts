/** @module Lets the callers compete for one key. Each sends its next request as soon as the last one has ended. */
import type { FarWorker } from "../far-worker.ts";
import type { CallReply, Subject } from "./operations.ts";
import type { Repeat } from "./record.ts";

/** Only detects a hang. The library gives up much earlier. */
const CALL_TIMEOUT_MS = 120_000;

export interface Contest {
  readonly subject: Subject;
  /** Must be new. */
  readonly key: string;
  readonly callers: number;
  readonly isolates: number;
  readonly durationMs: number;
}

/** Distributes the callers evenly over the Worker's first `isolates`. */
export async function runCallers(
  worker: FarWorker,
  { subject, key, callers, isolates, durationMs }: Contest,
  signal: AbortSignal,
): Promise<Repeat> {
  const { pattern } = subject;
  const path = `/${pattern}/${key}/${subject.method ?? ""}`;
  const request = async <Reply>(method: string, isolate: number) => {
    const response = await fetch(`${worker.urls[isolate]}${path}`, {
      method,
      signal: AbortSignal.any([signal, AbortSignal.timeout(CALL_TIMEOUT_MS)]),
    });
    if (!response.ok) throw new Error(`${pattern}: ${response.status} ${await response.text()}`);
    return (await response.json()) as Reply;
  };
  const countDelayedCalls = async () => (await worker.delayedCalls())[pattern] ?? 0;

  const calls: Repeat["calls"] = {
    isolate: [],
    startMs: [],
    waitMs: [],
    value: [],
    rejections: [],
  };
  const errors: Repeat["errors"] = [];
  const holds: Repeat["holds"] = [];
  const delayedBefore = await countDelayedCalls();
  const originMs = performance.now();
  const nowMs = () => Math.round(performance.now() - originMs);
  const keepCalling = async (isolate: number) => {
    do {
      const startMs = nowMs();
      const { value = 0, rejections, hold, error } = await request<CallReply>("POST", isolate);
      calls.isolate.push(isolate);
      calls.startMs.push(startMs);
      calls.waitMs.push(nowMs() - startMs);
      calls.value.push(value);
      calls.rejections.push(rejections);
      if (hold) holds.push(hold);
      if (error) errors.push(error);
    } while (nowMs() < durationMs);
  };
  await Promise.all(Array.from({ length: callers }, (_, caller) => keepCalling(caller % isolates)));
  const delayedCalls = (await countDelayedCalls()) - delayedBefore;
  const finalValue = await request<number>("GET", 0);
  return { ...subject, durationMs, calls, errors, holds, finalValue, delayedCalls };
}
