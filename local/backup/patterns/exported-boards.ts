/**
 * @module
 * Remembers what an export has written of the boards. The entries of one ranking are kept as hashes, because there can be a
 * million.
 */
import { hashOf } from "../resume-check.ts";

export interface WrittenBoards {
  has(board: string): boolean;
  /** Remembers a line. False: it is an entry, and its ranking has the same one already. */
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
      const hashed = hashOf(line);
      if (hashes.has(hashed)) return false;
      hashes.add(hashed);
      return true;
    },
  };
}
