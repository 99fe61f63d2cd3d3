/** @module What the board must show: the points of everybody, added up and sorted here. */

export interface Entry {
  readonly rank: number;
  readonly member: string;
  readonly score: number;
}

export type Points = ReadonlyMap<string, number>;

export function withResult(points: Points, member: string, won: number): Points {
  return new Map(points).set(member, (points.get(member) ?? 0) + won);
}

/** The best first. Of equal scores, the member whose name comes first. */
export function ranked(points: Points): readonly Entry[] {
  return [...points]
    .sort(([a, pointsOfA], [b, pointsOfB]) => pointsOfB - pointsOfA || (a < b ? -1 : 1))
    .map(([member, score], index) => ({ rank: index + 1, member, score }));
}

/** How many places of the board are not as they must be. */
export function wrongPlaces(board: readonly Entry[], points: Points): number {
  const expected = ranked(points);
  const places = Math.max(board.length, expected.length);
  return Array.from({ length: places }).filter((_, index) => {
    const [is, must] = [board[index], expected[index]];
    return is?.member !== must?.member || is?.score !== must?.score || is?.rank !== must?.rank;
  }).length;
}
