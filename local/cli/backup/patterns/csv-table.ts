/** @module Finds the columns and rows of a CSV file (RFC 4180), separated by commas, semicolons, tabs or vertical bars. */

import { pipeline } from "node:stream";
import { CsvError, type Options, Parser } from "csv-parse";
import { parse } from "csv-parse/sync";
import { escapeControls } from "../escape-controls.ts";
import { LINE_CHARACTERS_MAX, readLineBatches, readLines } from "../read-lines.ts";
import { parseDecimal } from "./csv-scores.ts";

const SEPARATORS = [",", ";", "\t", "|"];
/** How many lines are searched for the header, which may follow a title. */
const HEADER_LINES_MAX = 10;

const DIALECT = {
  record_delimiter: "\n",
  relax_column_count: true,
  // An unquoted cell may contain quotes. With `trim`, text after a closing quote is still an error.
  relax_quotes: true,
  trim: true,
  max_record_size: LINE_CHARACTERS_MAX,
} as const satisfies Options;

export interface ColumnNames {
  readonly member: string;
  readonly score: string;
}

export interface Table extends ColumnNames {
  /** The header's line number, or 0 if there is no header. */
  readonly line: number;
  readonly separator: string;
  readonly names: readonly string[];
}

export const DEFAULT_COLUMNS: ColumnNames = { member: "member", score: "score" };

/** Escapes the name too, so that it matches the option in a suggested command. */
export const normalizeName = (name: string): string =>
  escapeControls(name.trim().normalize("NFKC").toLowerCase());

const isNumber = (cell = "") => typeof parseDecimal(cell) !== "string";

/**
 * Finds the header with the wanted columns. Failing that, it returns the likeliest columns instead, for the error message
 * to suggest.
 */
export async function findTable(file: string, wanted: ColumnNames): Promise<Table> {
  const lines: string[] = [];
  for await (const text of readLines(file)) if (lines.push(text) === HEADER_LINES_MAX) break;
  const headers = lines.flatMap((text, at) =>
    SEPARATORS.map((separator) => {
      const names = splitCells(text, separator).map(normalizeName);
      return { line: at + 1, separator, names };
    }),
  );
  const header = headers.find(({ names }) =>
    [wanted.member, wanted.score].every((name) => uniqueNames(names).includes(name)),
  );
  if (header !== undefined) return { ...header, ...wanted };
  const first = lines.find((text) => text.trim() !== "")?.trim() ?? "";
  if (/^[[{]/.test(first))
    throw new Error(`${file} is JSON, and --board is only for CSV. Remove the option.`);
  // Without a header, a numeric member cannot be distinguished from a score, so the first cell must contain a letter.
  const separator = SEPARATORS.find((one) => {
    const [member = "", score = "", ...more] = splitCells(first, one);
    return /\p{L}/u.test(member) && isNumber(score) && more.length === 0;
  });
  if (separator !== undefined) {
    return { line: 0, separator, names: ["member", "score"], ...DEFAULT_COLUMNS };
  }
  // A title above the header has no more cells than it, and a row below it has a number.
  const widest = headers
    .filter(({ names }) => !names.some(isNumber))
    .sort((a, b) => uniqueNames(a.names).length - uniqueNames(b.names).length)
    .at(-1);
  const guess = widest && guessColumns({ ...widest, ...wanted }, lines.slice(widest.line));
  if (guess) return guess;
  throw new Error(
    `${file} needs a header with the columns ${wanted.member} and ${wanted.score}, each once. It starts with ${JSON.stringify(first.slice(0, 80))}. Name other columns with --member-column and --score-column. Nothing was imported.`,
  );
}

const uniqueNames = (names: readonly string[]) =>
  names.filter((name) => name !== "" && names.indexOf(name) === names.lastIndexOf(name));

function guessColumns(table: Table, lines: readonly string[]): Table | null {
  const rows = lines.map((text) => splitCells(text, table.separator));
  const hasNumbers = (name: string) => rows.some((row) => isNumber(row[table.names.indexOf(name)]));
  const names = uniqueNames(table.names);
  const numeric = names.filter((name) => hasNumbers(name) && !/rank$|^pos|^place|^#/.test(name));
  const score = names.includes(table.score)
    ? table.score
    : (numeric.find((name) => /score|points|pts|rating|elo/.test(name)) ?? numeric.at(-1));
  const others = names.filter((name) => name !== score);
  const member = others.includes(table.member)
    ? table.member
    : (others.find((name) => /name|player|user/.test(name)) ??
      others.find((name) => !hasNumbers(name) && !/rank|date/.test(name)) ??
      others[0]);
  return member && score ? { ...table, member, score } : null;
}

/** Returns the cells of one line, or none if its quotes are invalid. */
function splitCells(text: string, delimiter: string): string[] {
  try {
    return parse(text, { ...DIALECT, delimiter })[0] ?? [];
  } catch {
    return [];
  }
}

export interface Row {
  /** The number of the row's first line. A quoted cell can contain line breaks. */
  readonly line: number;
  readonly cells: readonly string[];
}

/** Yields each row below the header that is not empty. */
export async function* readRows(file: string, table: Table): AsyncGenerator<Row> {
  let line = table.line + 1;
  // This runs as each row is parsed, so after an error, `line` is that of the invalid row.
  const toRow = (cells: string[], { lines }: { readonly lines: number }) => {
    const row = { line, cells };
    line = table.line + lines + 1;
    return cells.some((cell) => cell !== "") ? row : null;
  };
  // The library's types allow `on_record` to return another type only if the columns are named.
  const options = {
    ...DIALECT,
    delimiter: table.separator,
    on_record: toRow,
  } as unknown as Options;
  try {
    // An error of either stream ends the iteration, so the callback has nothing to do.
    yield* pipeline(readBelowHeader(file, table), new Parser(options), () => {});
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    throw new Error(
      `${file}, line ${line}: a quoted cell has no closing quote at its end. Add one, and double the quotes within the cell. Nothing was imported.`,
    );
  }
}

/** Yields the text below the header. A title above it need not be valid CSV. */
async function* readBelowHeader(file: string, table: Table): AsyncGenerator<string> {
  let linesToSkip = table.line;
  for await (const lines of readLineBatches(file)) {
    if (lines.length > linesToSkip) yield `${lines.slice(linesToSkip).join("\n")}\n`;
    linesToSkip = Math.max(0, linesToSkip - lines.length);
  }
}
