import type { Run, Session } from "../run-file/schema.ts";
import { spanOf, sumOf } from "./load-numbers.ts";
import { mean } from "./quantile.ts";
import { othersPart } from "./resources.ts";

/** Whether the numbers can be trusted. */
export interface Trust {
  readonly isTrustworthy: boolean;
  /** The fewest repeats that a pattern has. */
  readonly repeats: number;
  /** The part of the machine's CPU time that other programs used during the loads, 0 to 1; `null`: unknown. */
  readonly othersPart: number | null;
  readonly answers: number;
  /** Errors and wrong answers. */
  readonly wrongAnswers: number;
  /** Failed checks of stored data and histories. */
  readonly violations: number;
  /** Sentences: doubts of sessions, each with its pattern. */
  readonly doubts: readonly string[];
  /** Sentences: which repeats were thrown away and measured again, and why. */
  readonly discarded: readonly string[];
}

type Counts = Pick<Trust, "answers" | "wrongAnswers" | "violations">;

export function trustOf({ sessions, verdict }: Run, patterns: readonly Counts[]): Trust {
  const others = sessions.flatMap(
    ({ resources, loads }) => (resources && othersPart(resources, loads.map(spanOf))) ?? [],
  );
  const named = (sentences: (session: Session) => readonly string[]) =>
    sessions.flatMap((session) =>
      sentences(session).map(
        (sentence) => `${session.pattern}, repeat ${session.repeat + 1}: ${sentence}`,
      ),
    );
  const told = sessions.flatMap((session) => [...session.failures, ...session.doubts]);
  const ofRun = verdict.reasons.filter((reason) => !told.some((one) => reason.endsWith(one)));
  const doubts = [...ofRun, ...named((session) => session.doubts)];
  return {
    isTrustworthy: doubts.length === 0,
    repeats: fewestRepeats(sessions),
    othersPart: others.length === 0 ? null : mean(others),
    answers: sumOf(patterns, ({ answers }) => answers),
    wrongAnswers: sumOf(patterns, ({ wrongAnswers }) => wrongAnswers),
    violations: sumOf(patterns, ({ violations }) => violations),
    doubts,
    discarded: named((session) => session.discarded),
  };
}

/** Patterns without any load say nothing about the others. */
function fewestRepeats(sessions: readonly Session[]): number {
  const measured = sessions.filter(({ loads }) => loads.length > 0);
  const counts = measured.map(({ pattern }) => {
    const own = measured.filter((one) => one.pattern === pattern);
    return new Set(own.map(({ repeat }) => repeat)).size;
  });
  return counts.length === 0 ? 0 : Math.min(...counts);
}
