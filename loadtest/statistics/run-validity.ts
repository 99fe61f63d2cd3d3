import { isRejection } from "../protocol/rejections.ts";
import { scenarioFailures } from "../run-file/scenarios.ts";
import { CUT_SHORT, isCutShort, type Run, type Session } from "../run-file/schema.ts";
import { isInterleaved, loadSpan, sumBy } from "./load-numbers.ts";
import { mean } from "./quantile.ts";
import { otherProgramsShare } from "./resources.ts";
import { SDK_NAME } from "./sdk-comparison.ts";

/** Whether the numbers can be trusted. */
export interface Trust {
  readonly isTrustworthy: boolean;
  /** Whether the run is untrustworthy only because the machine was busy. */
  readonly isDisturbed: boolean;
  /**
   * Whether the patterns can be ranked by mean time. If they took turns, that holds on a busy machine too, and whatever
   * happened to the rest of the run.
   */
  readonly hasRanking: boolean;
  /** The lowest number of repeats of any pattern. */
  readonly repeats: number;
  /** Fraction of the machine's CPU time that other programs used during the loads, or `null` if unknown. */
  readonly otherProgramsShare: number | null;
  readonly answers: number;
  /** Number of errors and wrong responses. */
  readonly wrongAnswers: number;
  /** How many of `wrongAnswers` were rejected or lost, which does not make them wrong responses. */
  readonly unanswered: number;
  /** Failed checks of stored data and histories. */
  readonly violations: number;
  /** A pattern can also fail in the warm-up or a scenario, which the counts above leave out. */
  readonly failedPatterns: number;
  /** Reasons to distrust the numbers. A session's reasons are prefixed with its pattern. */
  readonly doubts: readonly string[];
  /** How often the run was continued with `--resume`. */
  readonly resumed: number;
  /** One sentence for each attempt whose numbers were discarded. */
  readonly discarded: readonly string[];
}

type Counts = Pick<Trust, "answers" | "wrongAnswers" | "violations"> & {
  readonly failures: readonly string[];
  readonly errors: readonly {
    readonly status: number;
    readonly code: string;
    readonly count: number;
  }[];
};

/** Whether a session or scenario has no doubts, apart from a busy machine. */
const isSound = ({
  doubts,
  disturbances = [],
}: Pick<Session, "doubts" | "disturbances">): boolean =>
  doubts.every((doubt) => disturbances.includes(doubt));

export function assessTrust(run: Run, patterns: readonly Counts[]): Trust {
  const { sessions, sdkSessions = [], parts = [], discarded = [], verdict } = run;
  const otherProgramsShares = sessions.flatMap(
    ({ resources, loads }) =>
      (resources && otherProgramsShare(resources, loads.map(loadSpan))) ?? [],
  );
  const labelBySession = (
    group: readonly Session[],
    sentences: (session: Session) => readonly string[],
    name?: string,
  ) =>
    group.flatMap((session) =>
      sentences(session).map(
        (sentence) => `${name ?? session.pattern}, repeat ${session.repeat + 1}: ${sentence}`,
      ),
    );
  const ownDoubts = ({ doubts }: Session) => doubts.filter((doubt) => doubt !== CUT_SHORT);
  const listProblems = (session: Session) => [...session.failures, ...ownDoubts(session)];
  const listedElsewhere = [
    ...[...sessions, ...sdkSessions].flatMap(listProblems),
    ...scenarioFailures(run.scenarios).map(({ reason }) => reason),
  ];
  const doubts = [
    ...verdict.reasons.filter((reason) => !listedElsewhere.some((one) => reason.endsWith(one))),
    ...labelBySession(sessions, ownDoubts),
    // Include the failures of SDK sessions here, because no pattern's row shows them.
    ...labelBySession(sdkSessions, listProblems, SDK_NAME),
  ];
  const disturbances = sumBy<Pick<Session, "doubts" | "disturbances">>(
    [
      ...sessions,
      ...sdkSessions,
      ...Object.values(run.scenarios ?? {}).flatMap((one) => one ?? []),
    ],
    (one) => one.disturbances?.length ?? 0,
  );
  const interleaved = sessions.filter(
    (session) => session.failures.length === 0 && isInterleaved(session) && !isCutShort(session),
  );
  const rejections = patterns
    .flatMap(({ errors }) => errors)
    .filter(({ status, code }) => isRejection({ status, error: code }));
  return {
    isTrustworthy: doubts.length === 0,
    isDisturbed: disturbances > 0 && disturbances >= doubts.length,
    hasRanking: doubts.length === 0 || (interleaved.length > 0 && interleaved.every(isSound)),
    repeats: fewestRepeats(sessions),
    otherProgramsShare: otherProgramsShares.length === 0 ? null : mean(otherProgramsShares),
    answers: sumBy(patterns, ({ answers }) => answers),
    wrongAnswers: sumBy(patterns, ({ wrongAnswers }) => wrongAnswers),
    unanswered: sumBy(rejections, ({ count }) => count),
    violations: sumBy(patterns, ({ violations }) => violations),
    failedPatterns: patterns.filter(({ failures }) => failures.length > 0).length,
    doubts,
    resumed: Math.max(0, parts.length - 1),
    discarded: discarded.map(
      ({ name, part, reason }) =>
        `${name}${parts.length > 1 ? `, in part ${part + 1}` : ""}: ${reason}`,
    ),
  };
}

/** Returns the lowest number of repeats of any pattern, ignoring patterns for which no load was sent. */
function fewestRepeats(sessions: readonly Session[]): number {
  const measured = sessions.filter(({ loads }) => loads.length > 0);
  const counts = measured.map(({ pattern }) => {
    const patternSessions = measured.filter((one) => one.pattern === pattern);
    return new Set(patternSessions.map(({ repeat }) => repeat)).size;
  });
  return counts.length === 0 ? 0 : Math.min(...counts);
}
