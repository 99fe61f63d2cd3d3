/**
 * @module
 * Reads the file given to `--secrets-file`: a JSON object, or lines as in `.dev.vars`. `deploy` checks and uploads the
 * values exactly as read: shell variables do not override them, and `$` has no special meaning. Any part
 * of the file that is not uploaded causes an error or a note.
 */
import { parseJson } from "../../../shared/kernel/json/parse-json.ts";
import { type EnvEntry, scanEnvFile } from "../../command-support/env-file.ts";
import { readTextFile } from "../../command-support/text-file.ts";
import { parseDevVars } from "./wrangler.ts";

export interface SecretsFile {
  readonly path: string;
  readonly values: Readonly<Record<string, string>>;
  /** Warnings about anything that the file's author may not expect. They never contain values. */
  readonly notes: readonly string[];
}

type Contents = Omit<SecretsFile, "path">;

/** @throws Error with a user-facing message if the file cannot be used */
export async function readSecretsFile(path: string): Promise<SecretsFile> {
  const text = readTextFile(path);
  const isJson = text.trimStart().startsWith("{");
  const { values, notes } = isJson ? readJson(text, path) : await readLines(text, path);
  const names = Object.keys(values);
  if (names.length === 0) {
    throw new Error(`${path} contains no secrets. Add one NAME=value line for each.`);
  }
  return {
    path,
    values,
    notes: [
      `${path} sets ${names.join(", ")}.`,
      ...notes,
      ...names.filter((name) => REFERENCE.test(values[name] ?? "")).map(literalReference),
    ],
  };
}

/** Values that are not strings are uploaded as JSON. */
function readJson(text: string, path: string): Contents {
  const parsed = parseJson(text);
  if (parsed.kind === "malformed") throw new Error(`${path} ${parsed.fault}.`);
  const entries = Object.entries(parsed.value as Readonly<Record<string, unknown>>);
  const [rounded] =
    entries.find(([, value]) => Number.isInteger(value) && !Number.isSafeInteger(value)) ?? [];
  if (rounded !== undefined)
    throw new Error(`${path}: the number in ${rounded} would lose digits. Put it in quotes.`);
  const values = entries
    .filter(([, value]) => value !== null)
    .map(([name, value]) => [name, typeof value === "string" ? value : JSON.stringify(value)]);
  const nulls = entries
    .filter(([, value]) => value === null)
    .map(([name]) => `${name} is null, so it is not uploaded and keeps its current value.`);
  return {
    values: Object.fromEntries(values),
    notes: [...nulls, ...duplicates(topLevelKeys(text))],
  };
}

/** Lists the top-level keys of valid JSON, including the duplicates that `JSON.parse` drops. */
function topLevelKeys(json: string): readonly string[] {
  const keys: string[] = [];
  let depth = 0;
  for (const [token, string, colon] of json.matchAll(/("(?:\\.|[^"\\])*")(\s*:)?|[{}]/g)) {
    if (string === undefined) depth += token === "{" ? 1 : -1;
    else if (colon !== undefined && depth === 1) keys.push(JSON.parse(string));
  }
  return keys;
}

/** Comments in the style of other formats. */
const FOREIGN_COMMENT = /^(\/\/\s|;)/;

async function readLines(text: string, path: string): Promise<Contents> {
  const { entries, skipped } = scanEnvFile(text);
  // A line may contain a secret, so only its number is printed.
  const errors = skipped
    .filter((line) => !FOREIGN_COMMENT.test(line.text))
    .map((line) => `${path}, line ${line.line}, cannot be read: ${syntaxAdvice(line.text)}`);
  if (errors.length > 0) throw new Error(errors.join("\n"));
  return {
    values: await parseDevVars(text),
    notes: [
      ...skipped.map(({ line }) => `line ${line} is ignored as a comment.`),
      ...entries.flatMap(valueNotes),
      ...duplicates(entries.map(({ name }) => name)),
    ],
  };
}

function syntaxAdvice(line: string): string {
  const [character] = /[^\t -~]/u.exec(line.split("=")[0] ?? "") ?? [];
  if (character === undefined)
    return "write NAME=value, put a multiline value in quotes, or start a comment with #.";
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  return `it contains the character "${character}" (U+${code}). Write the name and the = in ASCII, or start a comment with #.`;
}

function valueNotes({ name, line, rawValue, comment }: EnvEntry): readonly string[] {
  const value = rawValue.trim();
  const isQuoted = /^(['"`]).*\1$/s.test(value);
  const about = `line ${line}: the value of ${name}`;
  if (!isQuoted && comment !== "" && !/\s$/.test(rawValue))
    return [
      `${about} is cut off at the #, which starts a comment. If the # is part of the value, put the value in single quotes.`,
    ];
  if (!isQuoted && /^['"`]/.test(value))
    return [
      `${about} starts with a quote but does not end with one, so the quote is uploaded as part of the value.`,
    ];
  if (/\n\s*(export\s+)?[A-Z][A-Z0-9_]*=/.test(value))
    return [`${about} includes later lines that look like separate secrets. Check its quotes.`];
  return [];
}

function duplicates(names: readonly string[]): readonly string[] {
  const repeated = new Set(names.filter((name, index) => names.indexOf(name) !== index));
  return [...repeated].map((name) => `${name} is set more than once. Only the last value is used.`);
}

/** Syntax that shells and other dotenv parsers would expand. */
const REFERENCE = /\$\{\w+\}|\\\$/;

const literalReference = (name: string): string =>
  `${name} has a \${…} or \\$ in its value. It is uploaded verbatim, without expansion.`;
