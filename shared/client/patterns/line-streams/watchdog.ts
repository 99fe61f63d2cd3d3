/**
 * @module
 * Handles hung message handlers. A message's visibility timeout is extended for as long as its handler runs, so a hung
 * handler would silently hold its slot forever. With `timeoutMs`, the call is aborted and fails. Without it, a warning
 * is logged when all running calls are stuck.
 */

import { onAbort } from "../../platform/abortable.ts";
import { groupLabel, type LoggedGroup } from "./failure.ts";
import { runToEnd } from "./run-to-end.ts";

/** A group whose handlers are merely slow must not flood the log. */
const WARNING_INTERVAL_MS = 600_000;

/** A handler has run for longer than its `timeoutMs`. */
class HandlerTimeout extends Error {
  override readonly name = "TimeoutError";

  constructor(timeoutMs: number) {
    super(`The handler did not finish within timeoutMs (${timeoutMs} ms).`);
  }
}

export interface WatchdogOptions extends LoggedGroup {
  readonly timeoutMs: number | undefined;
  /** If there is no `timeoutMs`, a warning is logged once every running call has taken this long. */
  readonly stalledMs: number;
  readonly clock: () => number;
}

type HandlerCall = (signal: AbortSignal) => unknown;

export class Watchdog {
  readonly #options: WatchdogOptions;
  #runningCount = 0;
  #stallTimer: ReturnType<typeof setTimeout> | undefined;
  #nextWarningAtMs = -Infinity;

  constructor(options: WatchdogOptions) {
    this.#options = options;
  }

  /** @throws HandlerTimeout after `timeoutMs`, even if the call ignores its signal; whatever the call throws */
  run(call: HandlerCall, signal: AbortSignal): Promise<void> {
    const { timeoutMs } = this.#options;
    return timeoutMs === undefined
      ? this.#watch(call, signal)
      : runWithTimeout(call, signal, timeoutMs);
  }

  async #watch(call: HandlerCall, signal: AbortSignal): Promise<void> {
    // A single timer tracks the newest call. When it fires, all other calls have been running even longer.
    if (this.#stallTimer !== undefined) clearTimeout(this.#stallTimer);
    this.#stallTimer = setTimeout(() => this.#warn(), this.#options.stalledMs);
    this.#runningCount += 1;
    try {
      await runToEnd(() => call(signal));
    } finally {
      this.#runningCount -= 1;
      if (this.#runningCount === 0) clearTimeout(this.#stallTimer);
    }
  }

  #warn(): void {
    const { stalledMs, clock } = this.#options;
    if (clock() < this.#nextWarningAtMs) return;
    this.#nextWarningAtMs = clock() + WARNING_INTERVAL_MS;
    console.warn(
      `${groupLabel(this.#options)}: every running handler (${this.#runningCount}) has taken more than ${stalledMs} ms and may be hanging. Set timeoutMs to abort such calls and retry their messages.`,
    );
  }
}

/** @throws HandlerTimeout after `timeoutMs`; whatever the call throws */
export async function runWithTimeout(
  call: HandlerCall,
  lostSignal: AbortSignal | undefined,
  timeoutMs: number,
): Promise<void> {
  const controller = new AbortController();
  const unlisten = onAbort(lostSignal, () => controller.abort(lostSignal?.reason));
  let timer: ReturnType<typeof setTimeout> | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      const error = new HandlerTimeout(timeoutMs);
      // Reject before aborting, so that a handler that returns on abort is not acknowledged.
      reject(error);
      controller.abort(error);
    }, timeoutMs);
  });
  try {
    await Promise.race([timeout, runToEnd(() => call(controller.signal))]);
  } finally {
    if (timer !== undefined) clearTimeout(timer);
    unlisten();
  }
}
