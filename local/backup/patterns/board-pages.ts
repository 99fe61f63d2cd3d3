/**
 * @module
 * Reads all boards of a running service with their entries, page by page.
 *
 * While a ranking is being read, a member whose score improves can move past the cursor and be missed. A ranking with
 * several pages is therefore read twice, and the second pass adds the entries that the first pass missed.
 *
 * If a board is reset or one of its periods ends during the export, the board is read again from the start.
 */

import type { Client } from "../../../shared/client/index.ts";
import { exactData } from "../../../shared/kernel/json/lossless-numbers.ts";
import { type Copied, type Page, type Part, ServiceFailed } from "../pattern-adapter.ts";
import { createWrittenBoards, type WrittenBoards } from "./exported-boards.ts";

export const WINDOWS = ["daily", "weekly", "monthly"] as const;

const PAGE_ENTRIES = 1_000;

type Ranking =
  | Record<string, never>
  | {
      readonly window: (typeof WINDOWS)[number];
      readonly period: "current" | "previous";
    };

/** The position of the next page. Serialized as JSON, it is the export's cursor. */
interface BoardCursor {
  /** The cursor for the next page of the board list, or null after the last page. */
  readonly list: string | null;
  /** The boards that remain to be read. The first may be partly read. */
  readonly boards: readonly string[];
  /** The first board's remaining rankings, or null if its definition has not been read yet. */
  readonly rankings: readonly Ranking[] | null;
  /** The cursor within the first remaining ranking. */
  readonly cursor: string | null;
  /** True during the second pass over the ranking. */
  readonly isAgain?: boolean;
}

const START: BoardCursor = { list: "", boards: [], rankings: null, cursor: null };

export function createBoardReader(
  client: Client,
  part: Part,
): Required<Pick<Copied<unknown>, "read" | "resume">> {
  const written = createWrittenBoards();
  return {
    async read(text) {
      const place = text === "" ? START : (JSON.parse(text) as BoardCursor);
      const { next, lines, ...page } = await readPage({ ...part, client, written }, place);
      const isLast = next.list === null && next.boards.length === 0;
      const needed = lines.filter((line) => written.add(line));
      return { ...page, lines: needed, next: isLast ? null : JSON.stringify(next) };
    },
    resume: written.add,
  };
}

type Read = Omit<Page, "next"> & { readonly next: BoardCursor };

interface Source extends Part {
  readonly client: Client;
  readonly written: WrittenBoards;
}

async function readPage(source: Source, place: BoardCursor): Promise<Read> {
  const { client } = source;
  const [board] = place.boards;
  if (board === undefined) return await readNames(source, place);
  const [ranking] = place.rankings ?? [];
  if (ranking === undefined) return await readDefinition(source, board, place);
  return await readEntries(client, { board, ranking, place });
}

/**
 * Reads the next page of board names. In a large database, a board can appear on two pages, so exported boards are
 * skipped.
 */
async function readNames(
  { client, prefix, written }: Source,
  { list }: BoardCursor,
): Promise<Read> {
  const query = { prefix, cursor: list ?? "", limit: PAGE_ENTRIES };
  const { data, error } = await client.request("GET /leaderboard/boards", { query });
  if (data === undefined) throw new ServiceFailed(error);
  const boards = data.boards.map(({ board }) => board).filter((board) => !written.has(board));
  return { lines: [], next: { ...START, list: data.cursor, boards } };
}

const afterBoard = (place: BoardCursor): BoardCursor => ({
  ...START,
  list: place.list,
  boards: place.boards.slice(1),
});

async function readDefinition(
  { client, isBackup }: Source,
  board: string,
  place: BoardCursor,
): Promise<Read> {
  const { data, error } = await client.request("GET /leaderboard/boards/{board}", {
    path: { board },
  });
  // The board was deleted after it was listed.
  if (error?.code === "no_such_board") return { lines: [], next: afterBoard(place) };
  if (data === undefined) throw new ServiceFailed(error);
  const { revision: _, createdAt, ...definition } = data;
  const history = { createdAt, resetAt: resetAtOf(data) };
  // Read the current period first. If it ends in the meantime, it is read again as the previous period.
  const windows = definition.windows.flatMap((window) => [
    { window, period: "current" as const },
    { window, period: "previous" as const },
  ]);
  return {
    isStart: true,
    lines: [JSON.stringify({ ...definition, ...(isBackup && history) })],
    next: { ...place, rankings: [{}, ...windows] },
  };
}

/**
 * Returns when the board was last reset, by the store's clock. A revision string ends with the revision's start time.
 */
export function resetAtOf(board: {
  readonly revision: string;
  readonly createdAt: number;
}): number | undefined {
  const beganAt = Number(/-(\d+)$/.exec(board.revision)?.[1]);
  return beganAt > board.createdAt ? beganAt : undefined;
}

interface Reading {
  readonly board: string;
  readonly ranking: Ranking;
  readonly place: BoardCursor;
}

/** Error codes which mean that the board was deleted, recreated or reset, or that a period ended between two pages. */
const CHANGED: readonly string[] = ["no_such_board", "no_such_window", "stale_cursor"];

async function readEntries(client: Client, { board, ranking, place }: Reading): Promise<Read> {
  const { cursor, rankings, isAgain = false } = place;
  const answer = await client.request("GET /leaderboard/boards/{board}/top", {
    path: { board },
    query: { ...ranking, limit: PAGE_ENTRIES, ...(cursor === null ? {} : { cursor }) },
  });
  if (CHANGED.includes(answer.error?.code ?? "")) {
    const { list, boards } = place;
    return { isVoid: true, lines: [], next: { ...START, list, boards } };
  }
  if (answer.data === undefined) throw new ServiceFailed(answer.error);
  const { entries, endsAt, cursor: next } = await exactData(answer);
  const period =
    endsAt === undefined
      ? {}
      : { window: ranking["window"], endsAt: new Date(endsAt).toISOString() };
  const lines = entries.map(({ member, score, metadata }) =>
    JSON.stringify({ board, ...period, member, score, ...(endsAt === undefined && { metadata }) }),
  );
  if (next !== null) return { lines, next: { ...place, cursor: next } };
  const hadPages = cursor !== null;
  if (hadPages && !isAgain) return { lines, next: { ...place, cursor: null, isAgain: true } };
  const rest = rankings?.slice(1) ?? [];
  const following = { ...place, rankings: rest, cursor: null, isAgain: false };
  return { lines, next: rest.length > 0 ? following : afterBoard(place) };
}
