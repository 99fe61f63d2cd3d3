/**
 * @module
 * Tracks which boards and entries an export has written. A ranking can have a million entries, so only their hashes are
 * stored.
 */
import { hash52 } from "../resume-check.ts";

export interface WrittenBoards {
  has(board: string): boolean;
  /** Records a line. Returns false if the line duplicates an entry of the same ranking. */
  add(line: string): boolean;
}

export function createWrittenBoards(): WrittenBoards {
  const boards = new Set<string>();
  const hashes = new Set<number>();
  let ranking = "";
  return {
    has: (board) => boards.has(board),
    add(line) {
      const [start = "", entry] = line.split(',"member":', 2);
      if (entry === undefined) boards.add(JSON.parse(line).board);
      if (start !== ranking || entry === undefined) hashes.clear();
      ranking = start;
      const hashed = hash52(line);
      if (hashes.has(hashed)) return false;
      hashes.add(hashed);
      return true;
    },
  };
}
