/**
 * @module
 * Computes the ranking that the board must show, by adding up and sorting all points locally.
 */

export interface RankedEntry {
  readonly rank: number;
  readonly member: string;
  readonly score: number;
}

export type Points = ReadonlyMap<string, number>;

export function withResult(points: Points, member: string, addedPoints: number): Points {
  return new Map(points).set(member, (points.get(member) ?? 0) + addedPoints);
}

/** Ranks by descending score. Ties are ordered by name. */
export function rankByPoints(points: Points): readonly RankedEntry[] {
  return [...points]
    .sort(([a, pointsOfA], [b, pointsOfB]) => pointsOfB - pointsOfA || (a < b ? -1 : 1))
    .map(([member, score], index) => ({ rank: index + 1, member, score }));
}

/** Counts the positions at which the board differs from the expected ranking. */
export function countWrongRanks(board: readonly RankedEntry[], points: Points): number {
  const expected = rankByPoints(points);
  const positionCount = Math.max(board.length, expected.length);
  return Array.from({ length: positionCount }).filter((_, index) => {
    const [actualEntry, expectedEntry] = [board[index], expected[index]];
    return (
      actualEntry?.member !== expectedEntry?.member ||
      actualEntry?.score !== expectedEntry?.score ||
      actualEntry?.rank !== expectedEntry?.rank
    );
  }).length;
}
