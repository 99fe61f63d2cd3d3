import { EXIT_FAILED, EXIT_LIMIT, EXIT_WORSE } from "../exit-code.ts";
import type { Comparison } from "../numbers/compare.ts";
import { limitText } from "../numbers/format.ts";
import type { Results } from "../numbers/results.ts";
import type { LabOptions } from "../plan/options.ts";

export interface BrokenBound {
  readonly exitCode: number;
  /** What broke it, and why that may not be due to the code. */
  readonly reason: string;
}

/** The bound of the user (`--slo`, `--fail-on-worse`) that a valid run broke; `null`: none. */
export function brokenBound(
  { patterns, limit }: Results,
  comparison: Comparison | null,
  { isLimitGiven, failOnWorse }: Pick<LabOptions, "isLimitGiven" | "failOnWorse">,
): BrokenBound | null {
  const slow = patterns.filter(({ capacity }) => capacity !== null && capacity.perSecond === null);
  if (isLimitGiven && slow.length > 0) {
    const names = slow.map(({ pattern }) => pattern.id).join(", ");
    const reason = `With one caller, these patterns do not keep ${limitText(limit)}: ${names}.`;
    return { exitCode: EXIT_LIMIT, reason };
  }
  if (failOnWorse && comparison !== null && comparison.worse > 0) {
    const worse = `Worse than in the run ${comparison.baselineId}: ${comparison.worse} of its numbers.`;
    return { exitCode: EXIT_WORSE, reason: [worse, ...comparison.caveats].join(" ") };
  }
  if (failOnWorse && comparison !== null && !comparison.isTrusted) {
    const unknown = "Nobody can say whether something is worse.";
    return { exitCode: EXIT_FAILED, reason: [unknown, ...comparison.caveats].join(" ") };
  }
  return null;
}
