/** @module Reads a board from a CSV file. */

import { escapeControls } from "../escape-controls.ts";
import type { AdapterOptions } from "../pattern-adapter.ts";
import { ScoreColumn } from "./csv-scores.ts";
import { DEFAULT_COLUMNS, findTable, normalizeName, readRows, type Table } from "./csv-table.ts";

/** The options of `import` that say how to read a CSV file. */
export interface CsvFlags {
  readonly "member-column"?: string | null;
  readonly "score-column"?: string | null;
  /** A power of ten. */
  readonly scale?: string | null;
}

export type Changes = { readonly [Flag in keyof CsvFlags]?: string };

export interface CsvOptions extends CsvFlags {
  readonly board: string;
  /** Returns the running command with these options changed. */
  readonly commandWith: (changes: Changes) => string;
}

/**
 * Returns a function that reads one file, as often as the import needs it. It yields each row as a line of JSON, and an
 * empty string for every other line, so that line numbers are preserved. Errors have user-facing messages.
 */
export function createCsvReader(
  options: CsvOptions,
  log?: AdapterOptions["log"],
): (file: string) => AsyncGenerator<string> {
  let inspection: Promise<Inspection> | undefined;
  return (file) => {
    // Later reads would only repeat the notices, and finding a row of totals is expensive.
    const firstLog = inspection === undefined ? log : undefined;
    inspection ??= inspectFile(file, options);
    return convertRows(file, inspection, { ...options, log: firstLog });
  };
}

async function* convertRows(
  file: string,
  inspection: Promise<Inspection>,
  { log, ...options }: CsvOptions & { readonly log: AdapterOptions["log"] },
): AsyncGenerator<string> {
  const { board } = options;
  const scale = Number(options.scale ?? 1);
  const { table, scores, paddedWidth } = await inspection;
  const ignoredColumns = table.names.filter(
    (name) => ![table.member, table.score, ""].includes(name),
  );
  if (ignoredColumns.length > 0) log?.(`Ignoring these columns: ${ignoredColumns.join(", ")}.`);
  let yieldedLines = 0;
  let sum = 0;
  const totals = log && createTotalRowDetector();
  let warning: string | null = null;
  for await (const { line, cells } of readRows(file, table)) {
    const location = `${file}, line ${line}`;
    const rowError = (what: string, advice = "") =>
      new Error(`${location}: ${escapeControls(what)}. Nothing was imported.${advice}`);
    const row = parseRow(cells, table, paddedWidth);
    if (typeof row === "string") throw rowError(row);
    const { member } = row;
    const score = scores.read(row.score, scale);
    if (typeof score === "string") throw rowError(score);
    if (score === null) {
      const scaled = scale === 1 ? row.score : `${row.score} times ${scale}`;
      const what = `score must be a whole number without separators, not ${scaled}`;
      throw rowError(what, ` ${describeFix(options, scores)}`);
    }
    if (score === sum && /^(grand )?(total|sum)\b/i.test(member)) {
      throw rowError(`${member} is the sum of the rows above, not a member. Remove the row`);
    }
    sum += score;
    warning = totals?.add(score) ? `${location}: ${sumWarning({ member, score }, board)}` : null;
    for (yieldedLines += 1; yieldedLines < line; yieldedLines += 1) yield "";
    yield JSON.stringify({ board, member, score });
  }
  if (scores.ambiguous) log?.(`Reading ${scores.ambiguous} as a decimal, not as thousands.`);
  if (warning !== null) log?.(warning);
}

const WITH_THOUSANDS = /^\P{Nd}?\p{Nd}{1,3},\p{Nd}{3}(?:\.\p{Nd}+)?$/u;

interface Inspection {
  readonly table: Table;
  readonly scores: ScoreColumn;
  /**
   * The number of cells that all rows have, which exceeds the header's if each ends with a separator. It is 0 if every score
   * may have a thousands separator instead, or the header ends with a separator too.
   */
  readonly paddedWidth: number;
}

/** Reads the whole file once, so that a suggested scale fits every row. */
async function inspectFile(file: string, options: CsvOptions): Promise<Inspection> {
  const member = normalizeName(options["member-column"] ?? DEFAULT_COLUMNS.member);
  const score = normalizeName(options["score-column"] ?? DEFAULT_COLUMNS.score);
  if (member === score) throw new Error("--member-column and --score-column must differ.");
  const table = await findTable(file, { member, score });
  const scores = new ScoreColumn();
  const scoreIndex = table.names.indexOf(table.score);
  let widthMin = Infinity;
  let mayAllBeCut = true;
  for await (const { cells } of readRows(file, table)) {
    scores.add(cells[scoreIndex] ?? "");
    widthMin = Math.min(widthMin, cells.length);
    mayAllBeCut &&= WITH_THOUSANDS.test(`${cells[scoreIndex]},${cells[scoreIndex + 1]}`);
  }
  const paddedWidth = mayAllBeCut || table.names.at(-1) === "" ? 0 : widthMin;
  if (table.member === member && table.score === score) return { table, scores, paddedWidth };
  const guess = { "member-column": table.member, "score-column": table.score };
  const found = table.line === 0 ? "no header" : table.names.filter(Boolean).join(", ");
  throw new Error(
    `${file} needs a header with the columns ${member} and ${score}, but has ${found}. Nothing was imported. Check that ${table.member} and ${table.score} are the columns you want. ${describeFix(options, scores, guess)}`,
  );
}

function describeFix(
  { scale, commandWith }: CsvOptions,
  { scaleNeeded, ambiguous }: ScoreColumn,
  columns: Changes = {},
): string {
  if (scaleNeeded === null) {
    return `The scores have too many digits to be stored exactly. Round them in the file, for example to two decimals, then run:\n  ${commandWith({ ...columns, scale: "100" })}`;
  }
  if (scaleNeeded <= Number(scale ?? 1)) return `Then run:\n  ${commandWith(columns)}`;
  const purpose = ambiguous
    ? `If ${ambiguous} has a thousands separator, remove those from the file. If it is a decimal`
    : "To keep the decimals";
  return `${purpose}, multiply all scores by ${scaleNeeded}:\n  ${commandWith({ ...columns, scale: `${scaleNeeded}` })}`;
}

const sumWarning = ({ member, score }: { member: string; score: number }, board: string) =>
  `the last row may be a sum: its score ${score} is the sum of rows above it. ${escapeControls(member)} is imported as a member. If it is a total, remove it: DELETE /leaderboard/boards/${board}/members/${encodeURIComponent(member)}`;

function parseRow(cells: readonly string[], table: Table, paddedWidth: number) {
  const { names } = table;
  // The rest of a score with a comma moves the later cells to the right, and the last of them may be empty.
  const afterScore = names.indexOf(table.score) + 1;
  const mayContinue = table.separator === "," && /^\p{Nd}/u.test(cells[afterScore] ?? "");
  const mayBeCut = mayContinue && cells.length > Math.max(names.length, paddedWidth);
  if (mayBeCut || cells.slice(names.length).some((cell) => cell !== "")) {
    return `the row has more than ${names.length} cells. Put double quotes around a member that contains the separator, and write scores without separators`;
  }
  const isUnnamed = (index: number) => names[index] === "" && (cells[index] ?? "") !== "";
  if (mayContinue && cells.some((_, index) => index >= afterScore && isUnnamed(index))) {
    return `the row has a value in a column without a name, so its score may be ${cells[afterScore - 1]},${cells[afterScore]}. Put double quotes around a score that has a comma, or name the column`;
  }
  // If the score came later, a split member would move text into its column.
  const afterMember = names.indexOf(table.member) + 1;
  if (afterMember > afterScore && isUnnamed(afterMember)) {
    return "the row has a value in a column without a name, which may be the rest of its member. Put double quotes around a member that contains the separator, or name the column";
  }
  const [member = "", score = ""] = [table.member, table.score].map(
    (name) => cells[names.indexOf(name)],
  );
  if (member === "" || score === "")
    return `${member === "" ? table.member : table.score} is missing`;
  if (/^\d([.,]\d+)?E\+\d\d$/.test(member)) {
    return `the member ${member} looks like a long number that a spreadsheet has rounded. Format its column as text`;
  }
  return { member, score };
}

/** Detects a row of totals by its number alone, because its label can be in any language. */
interface TotalRowDetector {
  /** Adds the next row. True if its score is the sum of two or more rows above it. */
  add(score: number): boolean;
}

function createTotalRowDetector(): TotalRowDetector {
  /** The running sum before each earlier row that could start a subtotal of two or more rows. */
  const starts = new Set<bigint>();
  let rows = 0;
  let sum = 0n;
  let previousSum = 0n;
  /** A grand total leaves the subtotals out. */
  let sumWithoutTotals = 0n;
  return {
    add(number) {
      // The score is out of range, and the import rejects it later.
      if (!Number.isSafeInteger(number)) return false;
      const score = BigInt(number);
      // A zero is never treated as a subtotal, because many boards end with several zeros.
      const isSubtotal = score !== 0n && starts.has(sum - score);
      const isTotal = rows >= 2 && (score === sum || score === sumWithoutTotals || isSubtotal);
      if (rows >= 1) starts.add(previousSum);
      rows += 1;
      previousSum = sum;
      sum += score;
      if (!isTotal) sumWithoutTotals += score;
      return isTotal;
    },
  };
}
