/**
 * @module
 * Edits a TOML or JSONC file. An edit only inserts text or replaces one value, so comments and formatting stay as they are.
 * The edited file is parsed again, and is used only if it has exactly the intended settings.
 */
import { isDeepStrictEqual } from "node:util";
import { diffArrays, structuredPatch } from "diff";
import { findNodeAtLocation, parseTree } from "jsonc-parser";
import type { AST } from "toml-eslint-parser";
import {
  asList,
  isTable,
  isToml,
  parseConfig,
  type TextFile,
  tomlTree,
  valueAt,
  withoutBom,
} from "./config-file.ts";

export interface ConfigEdit {
  readonly path: readonly string[];
  readonly value: unknown;
  /** Appends `value` to the list at `path`, which is created if necessary. */
  readonly isItem?: true;
}

/** Returns the new text, or null if the edits cannot be made safely. */
export function editConfig(file: TextFile, edits: readonly ConfigEdit[]): string | null {
  try {
    const text = edits.reduce(isToml(file.path) ? editToml : editJson, file.text);
    const expected = edits.reduce(withEdit, parseConfig(file));
    const plain = (value: unknown) => JSON.parse(JSON.stringify(value));
    const isExact = isDeepStrictEqual(plain(parseConfig({ ...file, text })), plain(expected));
    return isExact ? matchLineEndings(file.text, text) : null;
  } catch {
    return null;
  }
}

/** Applies an edit to the parsed value instead of the text. */
export function withEdit(root: unknown, { path: [key, ...rest], ...edit }: ConfigEdit): unknown {
  if (key === undefined) return edit.isItem ? [...asList(root), edit.value] : edit.value;
  return { ...Object(root), [key]: withEdit(valueAt(root, key), { ...edit, path: rest }) };
}

/** Converts the inserted `\n` line endings to `\r\n` if the original uses `\r\n` throughout. */
export function matchLineEndings(original: string, edited: string): string {
  const isCrlf = original.includes("\r\n") && !/(?<!\r)\n/.test(original);
  return isCrlf ? edited.replace(/(?<!\r)\n/g, "\r\n") : edited;
}

/** A string, with the colon that makes it a key, or a comment, or a number that is assigned. */
const LITERAL = /(["'`])(?:\\.|(?!\1)[^\\])*(?:\1:?|$)|(?:\/[/*]|(?<=\s)#).*|(?<=[:=] ?)\d+/g;
const WORD = /[^\s"'`\\]+/g;
/** A command, an option or `&&`, as opposed to a value. */
const PLAIN_WORD = /^[a-z&-]+$/;

/**
 * Returns the changed lines, marked with `+` and `-`. The output ends up in logs, and a user's file may hold secrets,
 * so there is no context, and the values that a changed line keeps are hidden.
 */
export function diffLines({ before, after }: Record<"before" | "after", string>): string[] {
  const normal = (text: string) => `${text.replaceAll("\r\n", "\n").trimEnd()}\n`;
  const patch = structuredPatch("", "", normal(before), normal(after), "", "", { context: 0 });
  const lines = patch.hunks.flatMap((hunk) => [`@@ line ${hunk.oldStart}`, ...hunk.lines]);
  const literals = (mark: string) =>
    lines.filter((line) => line.startsWith(mark)).flatMap((line) => line.match(LITERAL) ?? []);
  const changes = diffArrays(literals("-"), literals("+")).flatMap(({ value, added, removed }) =>
    value.map(() => ({ added, removed })),
  );
  const pending = {
    before: changes.filter(({ added }) => !added),
    after: changes.filter(({ removed }) => !removed),
  };
  // A changed string, such as a script, can keep a secret too.
  const [had, has] = ["-", "+"].map((mark) => new Set(literals(mark).join(" ").match(WORD)));
  const hideKept = (word: string) =>
    had?.has(word) && has?.has(word) && !PLAIN_WORD.test(word) ? "…" : word;
  return lines.map((line) =>
    line.replace(LITERAL, (literal) => {
      const change = pending[line.startsWith("-") ? "before" : "after"].shift();
      if (/^".*":$/.test(literal)) return literal;
      if (!change?.added && !change?.removed) return "…";
      return literal.includes(" ") ? literal.replace(WORD, hideKept) : literal;
    }),
  );
}

/** Describes an edit in words, for when it cannot be shown as a diff. */
export function describeEdit({ path, value, isItem }: ConfigEdit): string {
  const [key, json] = [path.join("."), JSON.stringify(value)];
  return isItem ? `add ${json} to the list ${key}` : `set ${key} to ${json}`;
}

type Range = readonly [start: number, end: number];

const splice = (text: string, [start, end]: Range, inserted: string) =>
  text.slice(0, start) + inserted + text.slice(end);

const insert = (text: string, at: number, inserted: string) => splice(text, [at, at], inserted);

const indentAt = (text: string, at: number) =>
  /^[ \t]*/.exec(text.slice(text.lastIndexOf("\n", at - 1) + 1))?.[0] ?? "";

const indentUnit = (text: string) => /^[ \t]+(?=["\w{])/m.exec(text)?.[0] ?? "  ";

/** Spaces, a comma and comments, up to the end of the line. */
const REST_OF_LINE = /^(?:[ \t,]|\/\*.*?\*\/|(?:\/\/|#).*)*/;

interface Brackets {
  /** The range of the array or object, including its brackets. */
  readonly range: Range;
  readonly last: Range | undefined;
}

/**
 * Appends an item to a TOML or JSON array or object. The item gets its own line if the previous item has one.
 *
 * @param render receives the indentation of that line, or null if the item shares a line
 */
function appendItem(
  text: string,
  { range: [start, end], last }: Brackets,
  render: (indent: string | null) => string,
): string {
  if (last === undefined) {
    if (!text.slice(start, end).includes("\n")) return insert(text, start + 1, render(null));
    const indent = indentAt(text, start) + indentUnit(text);
    return insert(text, start + 1, `\n${indent}${render(indent)}`);
  }
  if (!text.slice(start, last[0]).includes("\n")) return insert(text, last[1], `, ${render(null)}`);
  const indent = indentAt(text, last[0]);
  const rest = REST_OF_LINE.exec(text.slice(last[1], end - 1))?.[0] ?? "";
  const hasComma = /^\s*(?:\/\*.*?\*\/\s*)*,/.test(rest);
  const line = `\n${indent}${render(indent)}${hasComma ? "," : ""}`;
  return insert(insert(text, last[1] + rest.length, line), last[1], hasComma ? "" : ",");
}

function editJson(text: string, edit: ConfigEdit): string {
  const { path, value, isItem } = edit;
  const root = parseTree(withoutBom(text), [], { allowTrailingComma: true });
  const nodes = [
    root,
    ...path.map((_, at) => root && findNodeAtLocation(root, path.slice(0, at + 1))),
  ];
  const depth = nodes.findLastIndex((one) => one !== undefined);
  const node = nodes[depth];
  if (node === undefined) return text;
  const getRange = ({ offset, length }: typeof node): Range => [offset, offset + length];
  const lastChild = node.children?.at(-1);
  const brackets = { range: getRange(node), last: lastChild && getRange(lastChild) };
  const [key, ...rest] = path.slice(depth);
  if (key === undefined)
    return isItem
      ? appendItem(text, brackets, () => inline(value, jsonEntry))
      : splice(text, brackets.range, inline(value, jsonEntry));
  const nested = withEdit(undefined, { ...edit, path: rest });
  return appendItem(text, brackets, (indent) =>
    jsonEntry(key, jsonBlock(nested, { indent, unit: indentUnit(text) })),
  );
}

/** Formats JSON with one line per key of an object, and one line per item of an array that contains objects. */
function jsonBlock(value: unknown, at: { indent: string | null; unit: string }): string {
  const inner = `${at.indent}${at.unit}`;
  const block = ([open, close]: string, lines: readonly string[]) =>
    `${open}\n${lines.map((line) => inner + line).join(",\n")}\n${at.indent}${close}`;
  if (at.indent !== null && isTable(value)) {
    const entry = ([key, one]: [string, unknown]) =>
      jsonEntry(key, jsonBlock(one, { ...at, indent: inner }));
    return block("{}", Object.entries(value).map(entry));
  }
  if (at.indent === null || !asList(value).some(isTable)) return inline(value, jsonEntry);
  return block(
    "[]",
    asList(value).map((one) => inline(one, jsonEntry)),
  );
}

type PairFormatter = (key: string, value: string) => string;

const jsonEntry: PairFormatter = (key, value) => `${JSON.stringify(key)}: ${value}`;
const tomlEntry: PairFormatter = (key, value) => `${key} = ${value}`;

function inline(value: unknown, entry: PairFormatter): string {
  if (Array.isArray(value)) return `[${value.map((one) => inline(one, entry)).join(", ")}]`;
  if (!isTable(value)) return JSON.stringify(value);
  const entries = Object.entries(value).map(([key, one]) => entry(key, inline(one, entry)));
  return `{ ${entries.join(", ")} }`;
}

type Keys = readonly (string | number)[];

const startsWith = (path: Keys, prefix: Keys) => prefix.every((key, at) => path[at] === key);

const toDottedKey = (path: readonly string[]) =>
  path.map((key) => (/^[\w-]+$/.test(key) ? key : JSON.stringify(key))).join(".");

const getKeys = ({ key }: AST.TOMLKeyValue) =>
  key.keys.map((one) => (one.type === "TOMLBare" ? one.name : one.value));

/** Lists every key with its full path, including keys in inline tables. Parents come before their children. */
function listPairs(
  body: readonly AST.TOMLKeyValue[],
  parent: Keys,
): { readonly path: Keys; readonly value: AST.TOMLContentNode }[] {
  return body.flatMap((pair) => {
    const [path, { value }] = [[...parent, ...getKeys(pair)], pair];
    return [
      { path, value },
      ...(value.type === "TOMLInlineTable" ? listPairs(value.body, path) : []),
    ];
  });
}

function editToml(text: string, edit: ConfigEdit): string {
  const { path, value, isItem } = edit;
  if (isTable(value) && !isItem)
    return Object.entries(value)
      .map(([key, one]) => ({ path: [...path, key], value: one }))
      .reduce(editToml, text);
  const [{ body }] = tomlTree(text).body;
  const rootPairs = body.filter((node) => node.type === "TOMLKeyValue");
  const root = { resolvedKey: [], body: rootPairs, range: rootPairs.at(-1)?.range };
  const tables = [root, ...body.filter((node) => node.type === "TOMLTable")];
  const entry = (depth: number) =>
    tomlEntry(toDottedKey(path.slice(depth)), inline(isItem ? [value] : value, tomlEntry));

  const pair = tables
    .flatMap((table) => listPairs(table.body, table.resolvedKey))
    .findLast((one) => startsWith(path, one.path));
  if (pair !== undefined) {
    const { value: node } = pair;
    const items = "elements" in node ? node.elements : "body" in node ? node.body : [];
    const brackets = { range: node.range, last: items.at(-1)?.range };
    if (pair.path.length < path.length)
      return appendItem(text, brackets, () => entry(pair.path.length));
    return isItem
      ? appendItem(text, brackets, () => inline(value, tomlEntry))
      : splice(text, node.range, inline(value, tomlEntry));
  }

  const addLines = (after: Range | undefined, lines: string) =>
    after === undefined
      ? insert(text, text.startsWith("\uFEFF") ? 1 : 0, `${lines}\n`)
      : insert(
          text,
          after[1] + (REST_OF_LINE.exec(text.slice(after[1]))?.[0].length ?? 0),
          `\n${lines}`,
        );
  /** Adds a table after the last table with the same prefix, or else at the end of the file. */
  const addTable = (lines: readonly string[]) => {
    const prefixes = path.map((_, at) => path.slice(0, path.length - at));
    const sibling = prefixes
      .map((prefix) => tables.findLast(({ resolvedKey }) => startsWith(resolvedKey, prefix)))
      .find((table) => table !== undefined);
    if (sibling !== undefined) return addLines(sibling.range, `\n${lines.join("\n")}`);
    return `${text}${text.endsWith("\n") ? "" : "\n"}\n${lines.join("\n")}\n`;
  };
  const [parentTable = root] = tables
    .filter(({ resolvedKey }) => startsWith(path.slice(0, -1), resolvedKey))
    .sort((a, b) => b.resolvedKey.length - a.resolvedKey.length);
  const depth = parentTable.resolvedKey.length;
  // TOML does not allow a header for a table that was defined with dotted keys.
  const dottedSibling = parentTable.body.findLast((one) => getKeys(one)[0] === path[depth]);
  if (dottedSibling !== undefined) return addLines(dottedSibling.range, entry(depth));
  if (isTable(value)) {
    const lines = Object.entries(value).map(([key, one]) => tomlEntry(key, inline(one, tomlEntry)));
    return addTable([`[[${toDottedKey(path)}]]`, ...lines]);
  }
  if (depth < path.length - 1)
    return addTable([`[${toDottedKey(path.slice(0, -1))}]`, entry(path.length - 1)]);
  const after = parentTable.body.at(-1)?.range ?? parentTable.range;
  return addLines(after, indentAt(text, after?.[0] ?? 0) + entry(depth));
}
