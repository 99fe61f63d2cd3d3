/**
 * @module
 * Values that expire. The time is a part of the version, so it is decided once, with the write, and is copied wherever the
 * record is copied:
 *
 *     1797486000000483920175560217394.1797486060000
 *     ballot                          milliseconds
 *
 * The clocks of the nodes differ. Invariant 5 of `agree.ts` says why a value is gone for all readers nevertheless as
 * soon as one of them has seen it expire.
 */
import { later, NO_BALLOT } from "./ballot.ts";
import { MAJORITY, type Quorum, queryVoters, type Reply } from "./query-voters.ts";
import type { RecordHead } from "./record.ts";
import type { DeleteExpiredAnswer, ExpiredValue, Timed } from "./voter.ts";

const SEPARATOR = ".";

/** The version of a write. The value expires at this time; null: it does not expire. */
export function versionWith(ballot: string, endsAtMs: number | null): string {
  return endsAtMs === null ? ballot : `${ballot}${SEPARATOR}${endsAtMs}`;
}

/**
 * How long the value of this version still exists, not above 0 when it has expired. Null when it does not expire, or there
 * is none.
 *
 * @param nowMs by the clock of a node that holds the record. It tells the time with every value that expires
 */
export function leftMs(version: string | null, nowMs: number | null): number | null {
  const endsAtMs = version?.split(SEPARATOR)[1];
  return endsAtMs === undefined || nowMs === null ? null : Number(endsAtMs) - nowMs;
}

export function hasExpired(version: string | null, nowMs: number | null): boolean {
  const left = leftMs(version, nowMs);
  return left !== null && left <= 0;
}

/** What the record is when it has expired. */
export function withoutContent<Head extends RecordHead>(record: Head): Head & { content: null } {
  return { ...record, content: null };
}

/** The time by the clock that is furthest behind. So a single wrong one ends no value early. */
export function earliestMs(answers: readonly Timed[]): number | null {
  const times = timesIn(answers);
  return times.length === 0 ? null : Math.min(...times);
}

/** The time by the clock that is furthest ahead. So a value lives for as long as its writer wanted. */
export function latestMs(answers: readonly Timed[]): number | null {
  const times = timesIn(answers);
  return times.length === 0 ? null : Math.max(...times);
}

function timesIn(answers: readonly Timed[]): readonly number[] {
  return answers.flatMap(({ nowMs }) => (nowMs === null ? [] : [nowMs]));
}

/**
 * Deletes values that have expired and that a majority holds.
 *
 * All readers of a key meet its expiry at the same time. With a ballot each, they would preempt each other, and whoever
 * writes the key. So all of them propose the same: the record without its content, under the successor of its ballot. That
 * needs no promise:
 *
 * 1. No ballot lies between the two. So a node that has accepted the value accepts nothing between them, as if it had
 *    promised the successor; and this is the newest record below it.
 * 2. Under one ballot there is only one record. So there is only one deletion under its successor, whoever proposes it.
 *
 * @returns for each value: null when it is deleted, or else the highest ballot that a node has promised. Its proposer may
 *   have seen the value, and go on
 */
export async function deleteExpired(
  quorum: Quorum,
  values: readonly ExpiredValue[],
): Promise<readonly (string | null)[]> {
  if (values.length === 0) return [];
  const { voters } = quorum;
  const { verdict } = await queryVoters<DeleteExpiredAnswer, readonly (string | null)[]>(quorum, {
    first: voters.length,
    ask: (voter) => voter.deleteExpired(values),
    judge: (replies) => {
      const verdict = values.map((_, at) => promisedIn(replies, at));
      const isFinal = replies.length === voters.length || verdict.every((one) => one === null);
      if (isFinal) return { kind: "final", verdict };
      const votes = replies.filter(({ answer }) => answer?.kind === "deleted").length;
      return votes < MAJORITY ? null : { kind: "leaning", verdict };
    },
  });
  return verdict;
}

function promisedIn(replies: readonly Reply<DeleteExpiredAnswer>[], at: number): string | null {
  const promised = replies.flatMap(({ answer }) =>
    answer?.kind === "deleted" ? [answer.promised[at] ?? null] : [],
  );
  const others = promised.filter((ballot) => ballot !== null);
  return promised.length - others.length >= MAJORITY ? null : others.reduce(later, NO_BALLOT);
}
