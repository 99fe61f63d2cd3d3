/**
 * @module
 * Continues work that a script has left unfinished because of its budget (`budget.lua`). Redis serves other calls in
 * between.
 */
import { type Attempts, RETRY_TIME_MIN_MS } from "../../shared/kernel/attempts.ts";
import { isUpstreamSubrequestLimit } from "../../shared/kernel/errors.ts";

/** Leaves the caller some of the Free plan's 50 subrequests. */
const STEPS_MAX = 40;

/** Repeats `step` while its reply is cut short, and time and subrequests remain. Returns the last reply. */
export async function repeatWhileCutShort<Reply>(
  { clock, deadline }: Attempts,
  step: () => Promise<Reply>,
  isCutShort: (reply: Reply) => boolean,
): Promise<Reply> {
  const startedAtMs = clock();
  let reply = await step();
  for (let steps = 1; steps < STEPS_MAX && isCutShort(reply); steps += 1) {
    const stepMs = (clock() - startedAtMs) / steps;
    if (deadline.expiresAtMs - clock() < RETRY_TIME_MIN_MS + 2 * stepMs) break;
    try {
      reply = await step();
    } catch (error) {
      if (isUpstreamSubrequestLimit(error)) break;
      throw error;
    }
  }
  return reply;
}
