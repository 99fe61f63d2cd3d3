/**
 * @module
 * Reads all boards of a running service. Several boards are read ahead at a time, but their pages are returned in order,
 * so the file and its cursors are the same as if the boards had been read one by one.
 */

import { assert } from "../../../../shared/kernel/assert.ts";
import { forEachConcurrently } from "../../../../shared/kernel/for-each-concurrently.ts";
import { BOARD_CONCURRENCY } from "../concurrently.ts";
import type { AdapterOptions, PatternAdapter } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import {
  type BoardCursor,
  type BoardPage,
  createPageReader,
  createWrittenBoards,
  INITIAL_CURSOR,
  type PageReader,
  readNames,
} from "./board-pages.ts";

/** Once this much of a board is in memory, the rest is read when it is that board's turn. */
const READ_AHEAD_CHARACTERS = 1_000_000;

export function createBoardReader(
  client: TargetClient,
  adapterOptions: AdapterOptions,
): Required<Pick<PatternAdapter<unknown>, "read" | "resume">> {
  const { inBoardSlot = (work) => work() } = adapterOptions;
  const written = createWrittenBoards();
  const source = { ...adapterOptions, client, written };
  const readers = new Map<string, PageReader>();

  async function openBoards(position: BoardCursor): Promise<void> {
    const { list, boards } = position;
    const upcoming = boards.slice(0, BOARD_CONCURRENCY).entries();
    await forEachConcurrently(upcoming, BOARD_CONCURRENCY, async ([index, board]) => {
      const start =
        index === 0 ? position : { ...INITIAL_CURSOR, list, boards: boards.slice(index) };
      const read = createPageReader(source, board);
      const pages = await inBoardSlot(() => readAhead(read, start));
      readers.set(board, async (next) => pages.shift() ?? (await inBoardSlot(() => read(next))));
    });
  }

  async function readPage(position: BoardCursor): Promise<BoardPage> {
    const [board] = position.boards;
    if (board === undefined) return await inBoardSlot(() => readNames(source, position));
    if (!readers.has(board)) await openBoards(position);
    const read = readers.get(board);
    assert(read !== undefined, "the first board has been opened");
    const page = await read(position);
    if (page.next.boards[0] !== board) readers.delete(board);
    return page;
  }

  return {
    async read(text) {
      const position = text === "" ? INITIAL_CURSOR : (JSON.parse(text) as BoardCursor);
      const { next, lines, ...page } = await readPage(position);
      const isLast = next.list === null && next.boards.length === 0;
      const newLines = lines.filter((line) => written.add(line));
      return { ...page, lines: newLines, next: isLast ? null : JSON.stringify(next) };
    },
    resume: written.add,
  };
}

/** Reads the first pages of a board, one request at a time. */
async function readAhead(read: PageReader, start: BoardCursor): Promise<BoardPage[]> {
  const pages: BoardPage[] = [];
  let next = start;
  let characters = 0;
  do {
    const page = await read(next);
    pages.push(page);
    for (const line of page.lines) characters += line.length;
    next = page.next;
    // Pause only within a ranking, where the service's cursor detects a reset during the wait.
  } while (next.rankings !== null && (characters < READ_AHEAD_CHARACTERS || next.cursor === null));
  return pages;
}
