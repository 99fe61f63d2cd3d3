/**
 * @module
 * A linearizable read. Two voters that hold the same record are enough, so it queries two, in one round trip. If they
 * differ, it queries the third one too. If no two agree, the newest record is first sent to the other voters (read
 * repair), so that no later read returns an older one.
 *
 * Invariants:
 *
 * 1. The returned record is chosen, and no newer one was chosen before the read began: a write that was acknowledged
 *    by then is on two voters, so no two voters hold an older record.
 * 2. A record is repaired by sending it again under its own ballot. That is always safe and preempts no writer. A full
 *    round with a new ballot is needed only when a voter has promised a higher ballot to a proposer that did not
 *    proceed.
 * 3. A value that has expired is deleted before it is reported as missing (invariant 5 of `agree.ts`). This preempts
 *    nobody either, and needs a full round only in the same case.
 */
import { agree, SILENCE_PAUSE_MS } from "./agree.ts";
import { backOff } from "./back-off.ts";
import { ballotMs, later } from "./ballot.ts";
import { deleteExpired, earliestMs, hasExpired, leftMs, withoutContent } from "./expiry.ts";
import { MAJORITY, type Opinion, type Quorum, queryVoters, type Reply } from "./query-voters.ts";
import { type RecordHead, type VotedRecord, versionOf } from "./record.ts";
import { accept } from "./round.ts";
import { NoAgreement, type RoundFailure, roundFailureOf } from "./round-failure.ts";
import type { NoVote, ReadAnswer, Voter } from "./voter.ts";

export interface ReadRecord {
  readonly record: VotedRecord;
  /** How long the value still exists; null when it does not expire, or there is none. */
  readonly expiresInMs: number | null;
}

export interface Reading extends ReadRecord {
  /** How many voters are known to hold it. */
  readonly acks: number;
  /** How many of them this read brought up to date. */
  readonly repaired: number;
  /** Voters that differ from the majority although nobody is writing: somebody has missed a write. */
  readonly differing: readonly Voter[];
}

type RecordReply = Extract<ReadAnswer, { readonly kind: "holds" }>;

/** What the judgement needs of an answer. */
type RecordReplyHead = Pick<RecordReply, "kind" | "epoch" | "ballot" | "nowMs">;

/** After so many reads that met a concurrent writer or got no answer, a full round decides. */
const LOOKS_MAX = 3;

/** The same for reads that wait until somebody has replaced or deleted an expired value. */
const WAITS_MAX = 8;
/** Longer than most rounds take. After this time, whoever got a promise has probably given up. */
const ROUND_MS = 200;

/** Longer than a record is on its way to the voters. */
const UNDER_WAY_MS = 10_000;

const NOBODY: readonly Voter[] = [];

/** @throws NoAgreement */
export async function read(quorum: Quorum, name: string): Promise<Reading> {
  const { attempts } = quorum;
  let looksMax = LOOKS_MAX;
  let isOver = false;
  for (let look = 0; look < looksMax; look += 1) {
    const startedMs = attempts.clock();
    const { verdict } = await queryVoters(quorum, {
      first: MAJORITY,
      ask: (voter) => voter.read(name),
      judge: (replies: readonly Reply<ReadAnswer>[]) =>
        judgeReads(replies, quorum.voters.length, attempts.clock()),
    });
    if (verdict.kind === "round-failed") {
      if (!verdict.isSilent || verdict.isFinal) break;
      await backOff(attempts, look, SILENCE_PAUSE_MS);
      continue;
    }
    const reading = await settled(quorum, name, verdict);
    const { record, nowMs, epoch, ballot } = verdict.found;
    isOver = hasExpired(versionOf(record), nowMs);
    if (reading !== null) {
      const [promised = null] = isOver
        ? await deleteExpired(quorum, [{ name, epoch, ballot }])
        : [];
      if (promised === null) return reading;
      if (attempts.clock() - ballotMs(promised) > ROUND_MS) break;
      looksMax = WAITS_MAX;
    }
    await backOff(attempts, look, attempts.clock() - startedMs);
  }
  const asItIs = (found: RecordHead, _ballot: string, nowMs: number | null) => {
    const left = leftMs(versionOf(found), nowMs);
    return { record: null, answer: { record: found as VotedRecord, left } };
  };
  const { answer, acks, wasChosen } = await agree(quorum, name, asItIs, { withContent: true });
  const { record, left } = answer;
  // Above 0 also if one of the clocks is past the expiry: together they have decided that the value exists.
  const expiresInMs = left === null ? null : Math.max(1, left);
  // At least one of them held it before.
  const repaired = wasChosen || isOver ? 0 : acks - 1;
  return { record, expiresInMs, acks, repaired, differing: NOBODY };
}

interface Newest<RecordReply> {
  readonly kind: "newest";
  readonly found: RecordReply;
  readonly holders: readonly Voter[];
}

interface Same<RecordReply> {
  readonly kind: "same";
  readonly found: RecordReply;
  readonly differing: readonly Voter[];
}

export type ReadVerdict<RecordReply> = Same<RecordReply> | Newest<RecordReply> | RoundFailure;

export function judgeReads<RecordReply extends RecordReplyHead>(
  replies: readonly Reply<RecordReply | NoVote>[],
  voters: number,
  nowMs: number,
): Opinion<ReadVerdict<RecordReply>> | null {
  const answers = replies.flatMap(({ answer }) => (answer?.kind === "holds" ? [answer] : []));
  // A voter in an earlier epoch may have been replaced. A full round updates it, or finds that it has no vote.
  const epoch = answers.reduce((latest, answer) => later(latest, answer.epoch), "");
  const held = answers.filter((answer) => answer.epoch === epoch);
  const same = held.find((one, at) =>
    held.some(({ ballot }, to) => to > at && ballot === one.ballot),
  );
  if (same !== undefined) {
    const differing = replies.length === MAJORITY ? NOBODY : differingFrom(same, replies, nowMs);
    const found = {
      ...same,
      nowMs: earliestMs(held.filter(({ ballot }) => ballot === same.ballot)),
    };
    return { kind: "final", verdict: { kind: "same", found, differing } };
  }
  if (held.length >= MAJORITY) {
    const found = held.reduce((newest, one) => (one.ballot > newest.ballot ? one : newest));
    const holders = replies.flatMap(({ voter, answer }) => (answer === found ? [voter] : []));
    return { kind: "leaning", verdict: { kind: "newest", found, holders } };
  }
  const open = voters - replies.length;
  return held.length + open < MAJORITY ? { kind: "final", verdict: roundFailureOf(replies) } : null;
}

function differingFrom(
  { epoch, ballot }: RecordReplyHead,
  replies: readonly Reply<RecordReplyHead | NoVote>[],
  nowMs: number,
): readonly Voter[] {
  return replies.flatMap(({ voter, answer }) => {
    if (answer?.kind !== "holds" || answer.epoch !== epoch || answer.ballot === ballot) return [];
    return nowMs - ballotMs(later(answer.ballot, ballot)) > UNDER_WAY_MS ? [voter] : [];
  });
}

/** Makes sure that a majority holds the record; null when a writer preempted the repair. */
async function settled(
  quorum: Quorum,
  name: string,
  verdict: Same<RecordReply> | Newest<RecordReply>,
): Promise<Reading | null> {
  const found = present(verdict.found);
  if (verdict.kind === "same") {
    return { ...found, acks: MAJORITY, repaired: 0, differing: verdict.differing };
  }
  const acks = await finish(quorum, name, verdict);
  if (acks === null) return null;
  return { ...found, acks, repaired: acks - verdict.holders.length, differing: NOBODY };
}

/** How many voters hold the record afterwards; null when a writer preempted the repair. */
async function finish(
  quorum: Quorum,
  name: string,
  { found, holders }: Newest<RecordReply>,
): Promise<number | null> {
  const voters = quorum.voters.filter((voter) => !holders.includes(voter));
  const proposed = { ...found, expiresAtMs: null };
  const accepted = await accept({ ...quorum, voters }, name, proposed, holders.length);
  return accepted.kind === "accepted" ? accepted.acks : null;
}

/** What the first node to answer holds. It may be an older record, or one that is never chosen. */
export async function readAny(quorum: Quorum, name: string): Promise<ReadRecord> {
  const { verdict } = await queryVoters<ReadAnswer, ReadRecord | RoundFailure>(quorum, {
    first: 1,
    ask: (voter) => voter.read(name),
    judge: (replies) => {
      const answer = replies.at(-1)?.answer;
      if (answer?.kind === "holds") return { kind: "final", verdict: present(answer) };
      const isLast = replies.length === quorum.voters.length;
      return isLast ? { kind: "final", verdict: roundFailureOf(replies) } : null;
    },
  });
  if ("reason" in verdict) {
    throw new NoAgreement(
      verdict.reason === "deadline" ? "deadline" : "too_few_nodes",
      "not_applied",
    );
  }
  return verdict;
}

/** What a node holds, by its own clock. */
export function present({ record, nowMs }: Pick<RecordReply, "record" | "nowMs">): ReadRecord {
  const version = versionOf(record);
  return hasExpired(version, nowMs)
    ? { record: withoutContent(record), expiresInMs: null }
    : { record, expiresInMs: leftMs(version, nowMs) };
}
