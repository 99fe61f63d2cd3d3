/**
 * @module
 * Checks the `Needs from` and `Defines` lines in the headers of Lua fragments against their code. It ignores scopes: a
 * name that a file declares anywhere counts as its own.
 */
import { basename } from "node:path";
import { stripLua } from "../../../shared/redis/strip-lua.ts";
import type { SourceFile } from "./house-rules.ts";

const KEYWORDS =
  "and break do else elseif end false for function if in local nil not or repeat return then true until while";
const GLOBALS =
  "ARGV KEYS cjson error ipairs math next pairs pcall redis select setmetatable string table tonumber tostring type unpack";
const BUILT_IN = `${KEYWORDS} ${GLOBALS}`.split(" ");

const STRING = /'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"/g;
/** Local variables, loop variables, and functions with their parameters. */
const DECLARATION =
  /\b(?:local (?!function\b)[\w, ]+|for [\w, ]+? (?:=|in\b)|function ?\w*\([^)]*\))/g;
const TOP_LEVEL_DECLARATION = /^local (?:function \w+|[\w, ]+)/gm;
/** A name that is neither a field nor a key in a table constructor. */
const VARIABLE = /(?<![\w.:])[A-Za-z_]\w*\b(?<![{,]\s*\w+(?= = ))/g;

const namesIn = (text: string, part: RegExp): readonly string[] =>
  text.match(part)?.flatMap((found) => found.match(/\w+/g) ?? []) ?? [];

/** The lists of names after a label. A list continues on indented comment lines. */
function listed(text: string, label: string) {
  const lists = text.matchAll(new RegExp(`^-- ${label}: (.*(?:\\n-- {3}.*)*)`, "gm"));
  return [...lists].flatMap(([line, names = ""]) =>
    namesIn(names, /\w+/g).map((name) => ({ name, from: /\S+\.lua/.exec(line)?.[0] })),
  );
}

/** Returns one message for each name on which a header and the code disagree. */
export function fragmentProblems(scripts: readonly SourceFile[]): readonly string[] {
  const defined = scripts.flatMap(({ path, text }) =>
    listed(text, "Defines").map(({ name }) => `${basename(path)} ${name}`),
  );
  return scripts.flatMap(({ path, text }) => {
    const code = stripLua(text).replace(/^#!.*/, "").replace(STRING, "''");
    const used = new Set(namesIn(code, VARIABLE));
    const needs = listed(text, "Needs from \\S+");
    const known = [...BUILT_IN, ...namesIn(code, DECLARATION), ...needs.map(({ name }) => name)];
    const topLevel = namesIn(text, TOP_LEVEL_DECLARATION);
    return [
      ...[...used].filter((name) => !known.includes(name)).map((name) => `${name} is not in Needs`),
      ...needs.filter(({ name }) => !used.has(name)).map(({ name }) => `${name} is not used`),
      ...needs
        .filter(({ name, from }) => !defined.includes(`${from} ${name}`))
        .map(({ name, from }) => `${name} is not in Defines of ${from}`),
      ...listed(text, "Defines")
        .filter(({ name }) => !topLevel.includes(name))
        .map(({ name }) => `${name} is not a top-level local`),
    ].map((problem) => `${path}: ${problem}`);
  });
}
