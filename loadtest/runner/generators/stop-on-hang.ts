/**
 * @module
 * Stops a generator whose requests keep timing out. The service always responds before a request's timeout, even if a
 * database is down, so without this, a target that hangs would be sent thousands of requests that each take 15 seconds.
 */
import { RunStoppedError } from "../../../local/command-support/stop-signals.ts";
import type { Output } from "../../protocol/k6-output.ts";
import { type Generator, HangError, type Script } from "./generator.ts";

/** Timeouts that are closer together may stem from one pause, and those further apart from unrelated ones. */
const TIMEOUT_GAP_MS = { min: 9_000, max: 45_000 } as const;
/**
 * On the internet, a request gets lost now and then, and a false alarm can cost hours of measurements. A journey's
 * timeouts against a deployment therefore count only after they have gone on for `toleratedMs`, with fewer than
 * `responses` measured responses between them.
 */
const STREAK = { toleratedMs: 25_000, responses: 20 } as const;
/** How long a journey that hung may try to delete its data. */
const GRACE_MS = 5_000;

const HANG_REASON = "its requests kept timing out without a response, so it was stopped";
const TARGET_HANGS =
  "The run was stopped, because the target hangs: the requests of several patterns timed out without a response. Check the target, and any proxy in front of it.";

/** The tasks of a journey that hangs throw `HangError`. If several journeys hang, all tasks throw `RunStoppedError`. */
export function stopOnHang(generator: Generator, nowMs: () => number = Date.now): Generator {
  const everyJourney = new AbortController();
  let recent: { readonly script: Script; readonly atMs: number }[] = [];

  function onTimeout(script: Script, journey: AbortController): void {
    recent = recent.filter(({ atMs }) => nowMs() - atMs <= TIMEOUT_GAP_MS.max);
    const earlier = recent.filter(({ atMs }) => nowMs() - atMs >= TIMEOUT_GAP_MS.min);
    recent.push({ script, atMs: nowMs() });
    if (earlier.some((one) => one.script.journey.path !== script.journey.path))
      everyJourney.abort(new RunStoppedError(TARGET_HANGS));
    else if (earlier.length > 0) journey.abort(new HangError(HANG_REASON));
  }

  return {
    ...generator,
    open(script) {
      const tasks = generator.open(script);
      const journey = new AbortController();
      const hang = AbortSignal.any([everyJourney.signal, journey.signal]);
      const isSuspicious = script.target.kind === "remote" ? watchStreak(nowMs) : () => true;
      return {
        close: tasks.close,
        async run(task, hooks = {}) {
          const limit =
            hang.aborted && task.kind === "clean-up" ? AbortSignal.timeout(GRACE_MS) : hang;
          try {
            return await tasks.run(task, {
              ...hooks,
              signal: AbortSignal.any([limit, hooks.signal ?? limit]),
              onOutput(output) {
                hooks.onOutput?.(output);
                if (isSuspicious(output) && output.timeouts > 0) onTimeout(script, journey);
              },
            });
          } catch (error) {
            throw hang.aborted && task.kind !== "clean-up" ? hang.reason : error;
          }
        },
      };
    },
  };
}

/** Returns a function that takes all output of one journey, and tells whether its timeouts have gone on for too long. */
function watchStreak(nowMs: () => number): (output: Output) => boolean {
  let streak = { firstMs: 0, lastMs: Number.NEGATIVE_INFINITY, responses: 0 };
  return ({ timeouts, records }) => {
    streak.responses += records.length;
    if (timeouts === 0) return false;
    const atMs = nowMs();
    const isNew = atMs - streak.lastMs > TIMEOUT_GAP_MS.max || streak.responses >= STREAK.responses;
    streak = { firstMs: isNew ? atMs : streak.firstMs, lastMs: atMs, responses: 0 };
    return atMs - streak.firstMs >= STREAK.toleratedMs;
  };
}
