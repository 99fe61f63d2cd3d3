import type { Attempts } from "../../kernel/attempts.ts";
import { exponentialDelayMs } from "../../kernel/backoff.ts";
import { jitteredPause } from "../../kernel/batching/jittered-pause.ts";

const BACKOFF_MS_MIN = 2;
const BACKOFF_MS_MAX = 1_000;
/** Maximum number of times that the first pause is doubled. */
const DOUBLINGS_MAX = 5;
/** Maximum pause, as a fraction of the remaining time. */
const REMAINING_TIME_FRACTION_MAX = 1 / 4;
/** First pause after nodes failed to respond. It is short, because their timeout has already elapsed. */
const NO_RESPONSE_BACKOFF_MS = 10;

type BackoffContext = Pick<Attempts, "sleep" | "random" | "deadline">;

/**
 * Waits a random time after a preempted round. The maximum pause spans several rounds, so that one of many callers
 * finds a gap that is long enough for its own round. Each caller has its own timer, because callers that woke together
 * would collide again.
 */
export async function backOff(
  attempts: BackoffContext,
  round: number,
  roundMs: number,
): Promise<void> {
  await attempts.sleep(attempts.random() * ceilingMs(attempts, round, roundMs));
}

/**
 * Waits after a round in which too few voters responded. Parallel calls share the timer, so that their next requests
 * are batched.
 */
export function backOffAfterNoResponse(attempts: BackoffContext, round: number): Promise<void> {
  const maxMs = ceilingMs(attempts, round, NO_RESPONSE_BACKOFF_MS);
  return jitteredPause(attempts, { minMs: maxMs / 2, maxMs });
}

function ceilingMs({ deadline }: BackoffContext, round: number, roundMs: number): number {
  const firstMs = Math.max(BACKOFF_MS_MIN, roundMs);
  const maxMs = Math.min(BACKOFF_MS_MAX, deadline.remainingMs() * REMAINING_TIME_FRACTION_MAX);
  return exponentialDelayMs(Math.min(round, DOUBLINGS_MAX), { firstMs, maxMs });
}
