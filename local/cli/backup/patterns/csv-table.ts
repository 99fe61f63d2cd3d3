/** @module Finds the columns and rows of a CSV file (RFC 4180), separated by commas, semicolons, tabs or vertical bars. */

import { escapeControls } from "../escape-controls.ts";
import { readLines } from "../read-lines.ts";
import { parseDecimal } from "./csv-scores.ts";

const SEPARATORS = [",", ";", "\t", "|"];
/** How many lines are searched for the header, which may follow a title. */
const HEADER_LINES_MAX = 10;
/** Maximum number of lines in one row. A quoted cell can contain line breaks. */
const ROW_LINES_MAX = 100;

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
      const names = (splitCells(text, separator) ?? []).map(normalizeName);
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
    const [member = "", score = "", ...more] = splitCells(first, one) ?? [];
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
  const rows = lines.map((text) => splitCells(text, table.separator) ?? []);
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

/** Yields each row below the header that is not empty, with the number of its first line. */
export async function* readRows(
  file: string,
  { line: header, separator }: Table,
): AsyncGenerator<{ readonly line: number; readonly cells: readonly string[] }> {
  let line = 1;
  let row: string[] = [];
  for await (const text of readLines(file)) {
    row.push(text);
    const cells = line <= header ? [] : splitCells(row.join("\n"), separator);
    if (cells === null && row.length < ROW_LINES_MAX) continue;
    if (cells === null) break;
    if (cells.some((cell) => cell !== "")) yield { line, cells };
    line += row.length;
    row = [];
  }
  if (row.length === 0) return;
  throw new Error(
    `${file}, line ${line}: a quoted cell has no closing quote. Add one at the end of the cell. Nothing was imported.`,
  );
}

/** Splits a row into trimmed cells. Returns null if a quoted cell is not closed. */
function splitCells(row: string, separator: string): string[] | null {
  const cell = new RegExp(
    ` *(?:"((?:[^"]|"")*)" *|(?![ "])([^${separator}]*))([${separator}]|$)`,
    "y",
  );
  const cells: string[] = [];
  for (;;) {
    const [, quoted, plain = "", end] = cell.exec(row) ?? [];
    if (end === undefined) return null;
    cells.push(quoted?.replaceAll('""', '"') ?? plain.trim());
    if (end === "") return cells;
  }
}
