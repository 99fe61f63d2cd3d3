import type { Run, Session } from "../run-file/schema.ts";
import { type LoadNumbers, sumOf } from "./load-numbers.ts";
import { othersPart } from "./others.ts";
import { mean } from "./quantile.ts";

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
  /** Checks of stored data and histories, and how many failed. */
  readonly checked: number;
  readonly violations: number;
  /** Sentences: doubts of sessions, each with its pattern. */
  readonly doubts: readonly string[];
  /** Sentences: which repeats were thrown away and measured again, and why. */
  readonly discarded: readonly string[];
}

/** Requires the numbers of all loads of the run. */
export function trustOf(
  { patterns, sessions, verdict }: Run,
  loads: readonly LoadNumbers[],
): Trust {
  const findings = sessions.flatMap((session) => session.findings);
  const others = sessions.flatMap((session) => {
    const spans = loads.filter((one) => one.session === session).map(({ span }) => span);
    return (session.resources && othersPart(session.resources, spans)) ?? [];
  });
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
    repeats: fewestRepeats(patterns, sessions),
    othersPart: others.length === 0 ? null : mean(others),
    answers: sumOf(loads, ({ requests }) => requests),
    wrongAnswers: sumOf(loads, ({ wrong }) => wrong),
    checked: sumOf(findings, ({ checked }) => checked),
    violations: sumOf(findings, ({ violations }) => violations.length),
    doubts,
    discarded: named((session) => session.discarded),
  };
}

/** Patterns without any load say nothing about the others. */
function fewestRepeats(patterns: Run["patterns"], sessions: readonly Session[]): number {
  const measured = sessions.filter(({ loads }) => loads.length > 0);
  const counts = patterns
    .map(({ id }) => measured.filter(({ pattern }) => pattern === id))
    .filter((own) => own.length > 0)
    .map((own) => new Set(own.map(({ repeat }) => repeat)).size);
  return counts.length === 0 ? 0 : Math.min(...counts);
}
