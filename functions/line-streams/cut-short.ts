/**
 * @module
 * Continues work that a script has left unfinished because of its budget (`budget.lua`). Redis serves other calls in
 * between.
 */

import { FREE_SUBREQUESTS } from "../../shared/config/subrequest-limit.ts";
import { RETRY_TIME_MIN_MS } from "../../shared/kernel/attempts.ts";
import { isUpstreamSubrequestLimit } from "../../shared/kernel/errors.ts";
import type { StreamsContext } from "./context.ts";

/** The share of the Worker's subrequests that one call may use. Its caller needs some too. */
const SUBREQUESTS_SHARE = 0.8;

/** Repeats `step` while its reply is cut short, and time and subrequests remain. Returns the last reply. */
export async function repeatWhileCutShort<Reply>(
  {
    attempts,
    subrequestLimit = FREE_SUBREQUESTS,
  }: Pick<StreamsContext, "attempts" | "subrequestLimit">,
  step: () => Promise<Reply>,
  isCutShort: (reply: Reply) => boolean,
): Promise<Reply> {
  const { clock, deadline } = attempts;
  const stepsMax = SUBREQUESTS_SHARE * subrequestLimit;
  const startedAtMs = clock();
  let reply = await step();
  for (let steps = 1; steps < stepsMax && isCutShort(reply); steps += 1) {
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
