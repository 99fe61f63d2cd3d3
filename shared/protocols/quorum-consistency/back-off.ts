import type { Attempts } from "../../kernel/attempts.ts";
import { exponentialDelayMs } from "../../kernel/backoff.ts";
import { jitteredPause } from "../../kernel/batching/jittered-pause.ts";

const MS_MIN = 2;
const MS_MAX = 1_000;
/** Maximum number of times that the first pause is doubled. */
const STEPS_MAX = 5;
/** Maximum pause, as a fraction of the remaining time. */
const PART_MAX = 1 / 4;
/** First pause after nodes failed to respond. It is short, because their timeout has already elapsed. */
const SILENCE_PAUSE_MS = 10;

type Pausing = Pick<Attempts, "sleep" | "random" | "deadline">;

/**
 * Waits a random time after a preempted round. The maximum pause spans several rounds, so that one of many callers
 * finds a gap that is long enough for its own round. Each caller has its own timer, because callers that woke together
 * would collide again.
 */
export async function backOff(attempts: Pausing, round: number, roundMs: number): Promise<void> {
  await attempts.sleep(attempts.random() * ceilingMs(attempts, round, roundMs));
}

/**
 * Waits after a round in which too few voters responded. Parallel calls share the timer, so that their next requests
 * are batched.
 */
export function pauseAfterSilence(attempts: Pausing, round: number): Promise<void> {
  return jitteredPause(attempts, { minMs: 0, maxMs: ceilingMs(attempts, round, SILENCE_PAUSE_MS) });
}

function ceilingMs({ deadline }: Pausing, round: number, roundMs: number): number {
  const firstMs = Math.max(MS_MIN, roundMs);
  const maxMs = Math.min(MS_MAX, deadline.remainingMs() * PART_MAX);
  return exponentialDelayMs(Math.min(round, STEPS_MAX), { firstMs, maxMs });
}
