/**
 * @module
 * Strips comments and indentation from Lua scripts, both in the package build and at run time.
 */

/**
 * Group 1 is preserved: a long string, a block comment or a quoted string. Any other match is a line comment or
 * indentation.
 */
const TOKEN =
  // Backtracking is harmless because an unterminated string matches up to the end, and so is scanned only once.
  /((?:--)?\[(=*)\[[\s\S]*?(?:\]\2\]|(?![\s\S]))|'(?:[^'\\]|\\[\s\S])*'?|"(?:[^"\\]|\\[\s\S])*"?)|(?<![ \t])[ \t]*--(?!\[=*\[)[^\n]*|^[ \t]+/gm;

/**
 * Strips line comments and indentation. Strings, the `#!lua` line and line numbers stay the same.
 */
export function stripLua(source: string): string {
  return source.replace(TOKEN, "$1");
}
