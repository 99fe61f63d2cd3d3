import { RunStoppedError } from "../../local/command/stop-signals.ts";
import { disturbedPart, OTHERS_MAX } from "../judge/judge.ts";
import type { Session } from "../run-file/schema.ts";
import type { AgainBudget } from "./again-budget.ts";
import { LoadFailedError } from "./send-loads.ts";

const AGAIN_EACH_MAX = 2;

/**
 * Measures again while other programs use much CPU, and returns the least disturbed session. One in which the pattern failed is
 * returned at once: a busy machine may show a fault that a quiet one hides.
 */
export async function undisturbed(
  attempt: (again: number) => Promise<Session>,
  budget: AgainBudget,
  say: (line: string) => void,
  clock: () => number = Date.now,
): Promise<Session> {
  const startMs = clock();
  let best = await attempt(0);
  const firstEndMs = clock();
  const againMax = Math.min(AGAIN_EACH_MAX, budget.timesFor(firstEndMs - startMs));
  const discarded: string[] = [];
  for (let again = 1; again <= againMax; again += 1) {
    if (best.failures.length > 0 || disturbedPart(best) <= OTHERS_MAX) break;
    // The session before is complete.
    const next = await attempt(again).catch((error: unknown) => {
      if (error instanceof LoadFailedError || error instanceof RunStoppedError) return null;
      throw error;
    });
    if (next === null) break;
    const isBetter = next.failures.length > 0 || disturbedPart(next) < disturbedPart(best);
    const worse = isBetter ? best : next;
    const reason = `other programs used ${Math.round(disturbedPart(worse) * 100)} % of the CPU`;
    say(`  ${best.pattern}: ${reason}, so it was measured again`);
    discarded.push(reason);
    if (isBetter) best = next;
  }
  budget.spend(discarded.length, clock() - firstEndMs);
  return { ...best, discarded };
}
