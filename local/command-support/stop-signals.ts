/**
 * @module
 * Stops a program exactly once, however many signals arrive. Under npm, one Ctrl-C delivers two signals.
 */
import { CommandError } from "./command-error.ts";

export const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Calls `stop` at the first signal and ignores later ones, so that they do not interrupt a graceful stop. Returns a
 * function that stops in the same way without a signal.
 */
export function onStopSignal(stop: () => void): () => void {
  let isStopping = false;
  const stopOnce = () => {
    if (isStopping) return;
    isStopping = true;
    stop();
  };
  for (const name of STOP_SIGNALS) process.on(name, stopOnce);
  return stopOnce;
}

/** Returns an `AbortSignal` that aborts when this process receives a stop signal. */
export function stopSignal(): AbortSignal {
  const stop = new AbortController();
  onStopSignal(() => stop.abort());
  return stop.signal;
}

/** The run was interrupted by a stop signal. */
export class RunStoppedError extends CommandError {
  override readonly name = "RunStoppedError";

  constructor(message = "The run was stopped.") {
    super(message);
  }
}

export function throwIfStopped(signal: AbortSignal): void {
  if (signal.aborted) throw new RunStoppedError();
}
