/**
 * @module
 * Reads all boards of a running service with their entries, page by page.
 *
 * While a ranking is read, a member that gets better can move from behind the cursor to before it. So a ranking with several
 * pages is read twice. The second time adds what the first one has not seen.
 *
 * A board that is reset meanwhile, or has a window whose period ends, is read again from its beginning.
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

/** Where the next page begins. It is the cursor of the copy, as JSON. */
interface BoardCursor {
  /** Of the list of boards: the cursor of its next page; null after the last. */
  readonly list: string | null;
  /** Boards that are not read yet. The first one may be read in part. */
  readonly boards: readonly string[];
  /** Rankings of the first board that are not read yet; null: not even its definition. */
  readonly rankings: readonly Ranking[] | null;
  /** In the first of these rankings. */
  readonly cursor: string | null;
  /** It is read the second time. */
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

/** In a large database, a board can be in two pages of the list. */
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
  // It was deleted meanwhile.
  if (error?.code === "no_such_board") return { lines: [], next: afterBoard(place) };
  if (data === undefined) throw new ServiceFailed(error);
  const { revision: _, createdAt, ...definition } = data;
  const history = { createdAt, resetAt: resetAtOf(data) };
  // The current period first: if it ends meanwhile, it is read again as the previous one.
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

/** When the board was last reset, by the store's clock. A revision ends with the time at which it began. */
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

/** The board was deleted, perhaps created again, or reset; or a period has ended between two pages. */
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
