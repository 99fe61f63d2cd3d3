/**
 * @module
 * Removes what only human readers need from a Lua script, for the package build and for what is sent to Redis.
 */

/** Group 1 is kept: a long string or block comment, or a quoted string. The rest is a line comment or indentation. */
const TOKEN =
  /((?:--)?\[(=*)\[[\s\S]*?\]\2\]|'(?:[^'\\]|\\[\s\S])*'|"(?:[^"\\]|\\[\s\S])*")|[ \t]*--(?!\[=*\[)[^\n]*|^[ \t]+/gm;

/**
 * Strips line comments and indentation. Strings, the `#!lua` line and line numbers stay the same.
 */
export function stripLua(source: string): string {
  return source.replace(TOKEN, "$1");
}
