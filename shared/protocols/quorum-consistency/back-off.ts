import type { Attempts } from "../../kernel/attempts.ts";
import { exponentialDelayMs } from "../../kernel/backoff.ts";

const MS_MIN = 2;
const MS_MAX = 1_000;
/** Doublings of the first pause. */
const STEPS_MAX = 5;
/** A pause takes at most this part of the time that is left. */
const PART_MAX = 1 / 4;

/**
 * Waits a random time after a round that was preempted. The longest pause lasts several rounds, so that one of many
 * callers finds a gap that is long enough for its own round.
 */
export async function backOff(
  { sleep, random, deadline }: Pick<Attempts, "sleep" | "random" | "deadline">,
  round: number,
  roundMs: number,
): Promise<void> {
  const firstMs = Math.max(MS_MIN, roundMs);
  const maxMs = Math.min(MS_MAX, deadline.remainingMs() * PART_MAX);
  const ceilingMs = exponentialDelayMs(Math.min(round, STEPS_MAX), { firstMs, maxMs });
  await sleep(random() * ceilingMs);
}
