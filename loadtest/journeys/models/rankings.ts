/**
 * @module
 * The submits of the leaderboard journey and the expected boards after them, computed from the seed alone.
 *
 * There are two boards, because each detects errors that the other hides. On `best` the highest score of a member counts and
 * ties are ordered by name, so the final order is known exactly. On `sum` every submit adds to the score, so a lost submit
 * and one that was applied twice both change the result.
 */
import { hash32, pickWeighted, uniformRandom, zipf } from "../../protocol/random.ts";

export const MEMBER_COUNT = 1_000;

/** Number of distinct scores on `best`, small enough that many members tie. */
const BEST_SCORE_MAX = 1_000;
const INCREMENT_MAX = 100;

export type BoardId = "best" | "sum";
export const BOARDS: readonly BoardId[] = ["best", "sum"];

/** Salts that make the random choices of one request independent of each other. */
const SALT = { operation: 1, board: 2, member: 3, score: 4 } as const;

const memberRank = zipf(MEMBER_COUNT);

export interface PlannedRequest {
  /** Index of the operation in `shares`. */
  readonly operation: number;
  readonly board: BoardId;
  /** 0 to `MEMBER_COUNT` - 1. */
  readonly member: number;
  /** Points to submit; at least 1. */
  readonly score: number;
}

/** Returns request number `index` of a run with this seed. */
export function planRequest(
  seed: number,
  index: number,
  shares: readonly number[],
): PlannedRequest {
  const board: BoardId = uniformRandom(seed, index, SALT.board) < 0.5 ? "best" : "sum";
  const scoreMax = board === "best" ? BEST_SCORE_MAX : INCREMENT_MAX;
  return {
    operation: pickWeighted(shares, uniformRandom(seed, index, SALT.operation)),
    board,
    member: memberRank(uniformRandom(seed, index, SALT.member)),
    score: 1 + Math.floor(uniformRandom(seed, index, SALT.score) * scoreMax),
  };
}

/** Names start with a hash, so that their sort order is unrelated to how hot a member is. */
export const memberName = (member: number): string =>
  `m-${hash32(97, member).toString(36).padStart(7, "0")}-${member}`;

export const parseMemberIndex = (name: string): number =>
  Number(name.slice(name.lastIndexOf("-") + 1));

/** Returns the expected scores on both boards after these requests. Every member starts at 0. */
export function finalScores(
  seed: number,
  indexes: readonly number[],
  shares: readonly number[],
  submitOperation: number,
): Record<BoardId, number[]> {
  const best = new Array<number>(MEMBER_COUNT).fill(0);
  const sum = new Array<number>(MEMBER_COUNT).fill(0);
  for (const index of indexes) {
    const { operation, board, member, score } = planRequest(seed, index, shares);
    if (operation !== submitOperation) continue;
    if (board === "best") best[member] = Math.max(best[member] ?? 0, score);
    else sum[member] = (sum[member] ?? 0) + score;
  }
  return { best, sum };
}

/** Returns the scores that a member with `score` can have after any subset of these submits to `board`. */
export function possibleScores(
  board: BoardId,
  score: number,
  submits: readonly number[],
): Set<number> {
  const possible = new Set([score]);
  for (const points of submits) {
    for (const before of [...possible])
      possible.add(board === "best" ? Math.max(before, points) : before + points);
  }
  return possible;
}

export interface BoardEntry {
  readonly rank: number;
  readonly member: string;
  readonly score: number;
}

/**
 * Describes the first wrong rank or out-of-order score on a page of a descending board. Returns `null` if there is
 * none.
 */
export function findOrderViolation(
  entries: readonly BoardEntry[],
  firstRank: number,
): string | null {
  let lowest = Number.POSITIVE_INFINITY;
  let rank = firstRank;
  for (const entry of entries) {
    if (entry.rank !== rank) return `rank ${entry.rank} is at position ${rank}`;
    if (entry.score > lowest) return `the score rises at rank ${rank}`;
    lowest = entry.score;
    rank += 1;
  }
  return null;
}

export interface BoardCheck {
  readonly scores: readonly number[];
  readonly entries: readonly BoardEntry[];
  /** Whether members with equal scores must be sorted by name. */
  readonly tiesByName: boolean;
}

/** Returns one sentence for each difference between a whole board and the expected scores. */
export function boardViolations({ scores, entries, tiesByName }: BoardCheck): string[] {
  const violations: string[] = [];
  const orderViolation = findOrderViolation(entries, 1);
  if (orderViolation !== null) violations.push(orderViolation);
  const seen = new Set<string>();
  for (const { member, score } of entries) {
    if (seen.has(member)) violations.push(`${member} is listed twice`);
    seen.add(member);
    const expected = scores[parseMemberIndex(member)];
    if (score !== expected) violations.push(`${member} has ${score} instead of ${expected}`);
  }
  const missing = scores.filter((_, member) => !seen.has(memberName(member))).length;
  if (missing > 0) violations.push(`${missing} of ${scores.length} members are missing`);
  if (tiesByName) violations.push(...tieViolations(entries));
  return violations;
}

function tieViolations(entries: readonly BoardEntry[]): string[] {
  const violations: string[] = [];
  for (const [position, entry] of entries.entries()) {
    const previous = entries[position - 1];
    if (previous && previous.score === entry.score && previous.member > entry.member) {
      violations.push(
        `${previous.member} and ${entry.member} have equal scores and are in the wrong order`,
      );
    }
  }
  return violations;
}
