/**
 * @module
 * Exports and imports leaderboards. Each board is followed by its entries, best first, and by those of its windows that
 * can still be read.
 *
 *     {"board":"arena","order":"desc","mode":"best","tie":"earliest","windows":["daily"],"rankMode":"ordinal"}
 *     {"board":"arena","member":"ann","score":1200,"metadata":{"car":"red"}}
 *     {"board":"arena","window":"daily","endsAt":"2027-02-01T00:00:00.000Z","member":"ann","score":900,"metadata":{"car":"blue"}}
 */

import * as z from "zod";
import type { Operations } from "../../../../shared/client/index.ts";
import { asRecord } from "../../../../shared/kernel/as-record.ts";
import { parseExactly } from "../../../../shared/kernel/json/lossless-numbers.ts";
import { LIMITS } from "../../../../shared/limits.ts";
import { BOARD_CONCURRENCY } from "../concurrently.ts";
import { groupAdjacent } from "../group-adjacent.ts";
import {
  type AdapterOptions,
  describeConflict,
  EntryRejectedError,
  getRejection,
  getStored,
  type Line,
  type PatternAdapter,
  serializeSettings,
  validate,
} from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import { WINDOWS } from "./board-pages.ts";
import { createBoardReader } from "./board-reader.ts";
import { type BoardHistory, createScoreWriter } from "./board-scores.ts";
import {
  anyText,
  checkSize,
  formatSchemaError,
  name,
  strictLineSchema,
  time,
  timestamp,
} from "./line-schema.ts";
import { putInSameZone } from "./time-zone.ts";

/** The `tie` setting under which the last member to reach a score ranks first. */
const TIE_LATEST = "latest";

type Definition = Operations["PUT /leaderboard/boards/{board}"]["input"]["body"];

/** The rest of the definition is validated by the service. */
const boardShape = z.looseObject(
  { board: name("board"), createdAt: timestamp("createdAt"), resetAt: timestamp("resetAt") },
  "the line must be a JSON object",
);

const entryShape = strictLineSchema({
  board: name("board"),
  member: anyText("member", LIMITS.foreignIdBytes).regex(
    /^\P{Cc}*$/u,
    "member must not contain control characters",
  ),
  score: z.int({
    error: ({ code }) =>
      code === "invalid_type"
        ? "score must be a whole number"
        : `score must be between ${Number.MIN_SAFE_INTEGER} and ${Number.MAX_SAFE_INTEGER}`,
  }),
  metadata: z.unknown().optional(),
  window: z.enum(WINDOWS, `window must be one of ${WINDOWS.join(", ")}`).optional(),
  endsAt: time("endsAt").optional(),
}).refine(
  ({ window, endsAt }) => (window === undefined) === (endsAt === undefined),
  "window and endsAt must be given together",
);

type BoardLine = z.infer<typeof boardShape> & { readonly member?: undefined };
type EntryLine = z.infer<typeof entryShape>;
type LeaderboardLine = BoardLine | EntryLine;

export function createBoardsAdapter(
  client: TargetClient,
  adapterOptions: AdapterOptions,
): PatternAdapter<LeaderboardLine> {
  const validator = createValidator(client, adapterOptions);
  const writeScores = createScoreWriter(client, adapterOptions);
  return {
    ...createBoardReader(client, adapterOptions),
    parse: parseEntry,
    identify(entry) {
      if (entry.member === undefined) return [entry.board, ""];
      const hasPeriodEnded = Date.parse(entry.endsAt ?? "") < Date.now();
      return hasPeriodEnded ? null : [`${getRankingId(entry)} ${entry.member}`, `${entry.score}`];
    },
    identifyFully(entry) {
      if (entry.member === undefined) return [entry.board, serializeSettings(toDefinition(entry))];
      const { board, window, endsAt, member, score, metadata } = entry;
      // An ended period may have expired in the target.
      if (Date.parse(endsAt ?? "") < Date.now()) return null;
      const ranking = window === undefined ? board : `${board} (${window} until ${endsAt})`;
      // A window's entry without metadata is read with the all-time metadata, so only its score is compared.
      return [`${ranking}/${member}`, JSON.stringify([score, window ? undefined : metadata])];
    },
    check: validator.check,
    sections: {
      concurrency: BOARD_CONCURRENCY,
      nameOf: ({ board }) => board,
      prefetch: validator.loadBoard,
    },
    // On a board with `tie: "latest"`, equal scores are written in reverse order, so they must stay in one step.
    canSplit: (entry, next) =>
      validator.boards.get(entry.board)?.tie !== TIE_LATEST ||
      !isSameRanking(entry, next) ||
      entry["score"] !== next["score"],
    async write(lines) {
      let skipped = 0;
      const current = lines.filter(({ number }) => !validator.replaced.has(number));
      for (const group of groupAdjacent(current, (one, next) =>
        isSameRanking(one.entry, next.entry),
      )) {
        const [first] = group;
        if (!isEntryLine(first)) {
          await createBoard(client, first, adapterOptions);
          continue;
        }
        const board = validator.boards.get(first.entry.board);
        const entries = group as Line<EntryLine>[];
        const ordered = board?.tie === TIE_LATEST ? toSubmissionOrder(entries) : entries;
        skipped += await writeScores(ordered, board?.original);
      }
      return skipped;
    },
  };
}

/** A board's definition as it will be by the time its entries are written. */
interface ExpectedBoard extends Definition {
  /** Set if the file defines the board. */
  readonly original?: BoardHistory;
}

const IMMUTABLE_FIELDS = ["order", "mode", "tie", "windows", "rankMode", "dense", "timeZone"];

/**
 * Validates each line against the boards in the service and in earlier lines, and collects the state that the writes
 * need.
 */
function createValidator(client: TargetClient, adapterOptions: AdapterOptions) {
  const { isBackup, log } = adapterOptions;
  const boards = new Map<string, ExpectedBoard | null>();
  /** Numbers of the backup's lines that a later line for the same member supersedes. Their scores must not be added. */
  const replaced = new Set<number>();
  let members = { of: "", lines: new Map<string, number>() };
  /** Thousands of boards may share a definition, which the service needs to see only once. */
  const validDefinitions = new Set<string>();
  const loadBoard = async (board: string) => {
    if (boards.has(board)) return;
    const response = await client.request("GET /leaderboard/boards/{board}", { path: { board } });
    boards.set(board, getStored(response, adapterOptions));
  };
  /** For each ranking of a board that the file does not define, the line of each member. */
  const rankings = new Map<string, Map<string, number>>();
  const assertIsFirstScore = (line: Line<EntryLine>) => {
    const ranking = getRankingId(line.entry);
    const lineOf = rankings.get(ranking) ?? new Map<string, number>();
    const { member } = line.entry;
    if (lineOf.has(member)) {
      throw new EntryRejectedError(
        line,
        `The member ${member} is also in line ${lineOf.get(member)}. An import sets scores, whatever the board's mode, so keep one row per member, with its best score or its sum.`,
      );
    }
    rankings.set(ranking, lineOf.set(member, line.number));
  };
  const check = async (line: Line<LeaderboardLine>) => {
    const { board } = line.entry;
    const stored = boards.get(board) ?? null;
    if (!isEntryLine(line)) {
      const body = toDefinition(line.entry);
      const text = JSON.stringify(body);
      if (!validDefinitions.has(text))
        await validate(client, line, { operation: "leaderboard.put-board", body });
      validDefinitions.add(text);
      const windows = WINDOWS.filter((window) => body.windows?.includes(window));
      const wanted = { rankMode: "ordinal" as const, ...body, windows };
      const withDefaultTimeZone = (one: object) => ({ timeZone: "UTC", ...one });
      const both = stored && {
        stored: withDefaultTimeZone(stored),
        wanted: withDefaultTimeZone(wanted),
      };
      const conflict = both && describeConflict(`The board ${board}`, IMMUTABLE_FIELDS, both);
      if (conflict && !isBackup) throw new EntryRejectedError(line, `${conflict} Delete it first.`);
      if (conflict) log?.(`${conflict} Its entries are imported anyway.`);
      const { createdAt, resetAt } = line.entry as BoardLine;
      boards.set(board, { ...(stored ?? wanted), original: { createdAt, resetAt } });
      return;
    }
    const { window, member } = line.entry;
    if (stored === null) {
      throw new EntryRejectedError(
        line,
        `Create the board first: PUT /leaderboard/boards/${board} with {"order":"desc","mode":"best","tie":"earliest"}, for example.`,
      );
    }
    if (!isBackup) {
      // An export starts each board with its definition, and repeats a member whose score changed meanwhile.
      if (stored.original === undefined) assertIsFirstScore(line);
      if (window === undefined || stored.windows?.includes(window)) return;
      throw new EntryRejectedError(
        line,
        `The board ${board} has no window ${window}. Remove the line, or create the board with that window.`,
      );
    }
    const ranking = getRankingId(line.entry);
    if (members.of !== ranking) members = { of: ranking, lines: new Map() };
    replaced.add(members.lines.get(member) ?? 0);
    members.lines.set(member, line.number);
  };
  return { boards, replaced, loadBoard, check };
}

function toDefinition(line: Record<string, unknown>): Definition {
  const { board: _board, createdAt: _createdAt, resetAt: _resetAt, ...definition } = line;
  return definition as unknown as Definition;
}

function parseEntry(json: unknown, line: string): LeaderboardLine | string {
  const isEntry = ["member", "score"].some((field) => Object.hasOwn(asRecord(json), field));
  const parsed = (isEntry ? entryShape : boardShape).safeParse(json);
  if (!parsed.success) return formatSchemaError(parsed.error);
  const entry = parsed.data as LeaderboardLine;
  if (!isEntry || entry["metadata"] === undefined) return entry;
  const { metadata } = parseExactly(line) as EntryLine;
  const limits = { bytesMax: LIMITS.metadataBytes, depth: 1 };
  return checkSize("metadata", metadata, limits) ?? { ...entry, metadata };
}

const isEntryLine = (line: Line<LeaderboardLine>): line is Line<EntryLine> =>
  line.entry.member !== undefined;

const getRankingId = ({ board, window, endsAt }: Record<string, unknown>): string =>
  window === undefined ? `${board}` : `${board} ${window} ${Date.parse(`${endsAt}`)}`;

const isSameRanking = (one: LeaderboardLine, other: LeaderboardLine): boolean =>
  one.member !== undefined &&
  other.member !== undefined &&
  getRankingId(one) === getRankingId(other);

async function createBoard(
  client: TargetClient,
  line: Line<LeaderboardLine>,
  { isBackup }: AdapterOptions,
): Promise<void> {
  const { error } = await putInSameZone(toDefinition(line.entry), { isBackup }, (body) =>
    client.request("PUT /leaderboard/boards/{board}", { path: { board: line.entry.board }, body }),
  );
  const rejection = isBackup && error?.code === "board_differs" ? null : getRejection(error);
  if (rejection !== null) throw new EntryRejectedError(line, rejection);
}

/**
 * Reverses each run of equal scores, which restores their submission order on a board with `tie: "latest"`. The order
 * is otherwise preserved: a member whose score changed during the export has a second line, which must be written last.
 */
function toSubmissionOrder(lines: readonly Line<EntryLine>[]): readonly Line<EntryLine>[] {
  const runs = groupAdjacent(lines, (one, next) => one.entry.score === next.entry.score);
  return runs.flatMap((run) => run.toReversed());
}
