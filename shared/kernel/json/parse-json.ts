export type ParsedJson =
  | { readonly kind: "json"; readonly value: unknown }
  | {
      readonly kind: "malformed";
      /** Completes a sentence that starts with the input's name, as in `API_KEYS is empty`. It has no final period. */
      readonly fault: string;
    };

const BYTE_ORDER_MARK = 0xfeff;

/**
 * Parses the JSON of a file, a setting or a request, ignoring a leading byte-order mark. For invalid JSON, the result
 * describes the first error and its position. It quotes only punctuation from the text, which may be secret.
 *
 * With `isSingleLine`, the text is one line of a file, and the position includes only the column.
 *
 * @example
 * parseJson('{"a" 1}');
 * // { kind: "malformed", fault: "is not valid JSON at line 1, column 6: expected ':' after property name" }
 */
export function parseJson(
  text: string,
  { isSingleLine = false }: { readonly isSingleLine?: boolean } = {},
): ParsedJson {
  const json = text.charCodeAt(0) === BYTE_ORDER_MARK ? text.slice(1) : text;
  try {
    return { kind: "json", value: JSON.parse(json) };
  } catch (error) {
    return { kind: "malformed", fault: describeSyntaxError(json, String(error), isSingleLine) };
  }
}

/**
 * Matches the V8 messages that include a position. Only these are passed on, because the other messages quote the text.
 */
const MESSAGE_WITH_POSITION =
  /^SyntaxError: ([^"]+?)(?: in JSON)? at position (\d+)(?: \(line \d+ column \d+\))?$/;
const UNEXPECTED_END_MESSAGE = "SyntaxError: Unexpected end of JSON input";

function describeSyntaxError(text: string, message: string, isSingleLine: boolean): string {
  const errorAt = (offset: number, problem: string) =>
    `is not valid JSON at ${formatPosition(text, offset, isSingleLine)}: ${problem}`;
  if (text.trim() === "") return "is empty. It must be one JSON value";
  if (message === UNEXPECTED_END_MESSAGE)
    return errorAt(text.length, "the input ends unexpectedly");
  const [, reason, position] = MESSAGE_WITH_POSITION.exec(message) ?? [];
  if (reason !== undefined) {
    const offset = Number(position);
    const isInString = /string|escape/i.test(reason);
    return errorAt(offset, (isInString ? null : hintAt(text, offset)) ?? lowercaseFirst(reason));
  }
  let offset = unexpectedTokenAt(text);
  if (offset === null) return "is not valid JSON";
  // If a word only starts like `true`, `false` or `null`, point at the start of the word.
  while (/[a-z]/.test(text.charAt(offset - 1))) offset -= 1;
  return errorAt(offset, hintAt(text, offset) ?? describeUnexpectedToken(text.charAt(offset)));
}

const lowercaseFirst = (sentence: string) => sentence.charAt(0).toLowerCase() + sentence.slice(1);

/** Formats a position. Lines and columns count from 1, as in editors. */
export function formatPosition(text: string, offset: number, isSingleLine: boolean): string {
  let [line, lineStart] = [1, 0];
  for (let index = 0; index < offset; index += 1) {
    const char = text[index];
    if (char !== "\n" && (char !== "\r" || text[index + 1] === "\n")) continue;
    line += 1;
    lineStart = index + 1;
  }
  const column = `column ${offset - lineStart + 1}`;
  return isSingleLine && line === 1 ? column : `line ${line}, ${column}`;
}

/** Limits the cost of the binary search, which parses up to 16 prefixes of the text. */
const SEARCHED_CHARS_MAX = 32 * 1024;

/**
 * Finds an unexpected token, for which V8 reports no position. The token is the last character of the shortest prefix
 * that causes the error. Returns null if the token is beyond `SEARCHED_CHARS_MAX`.
 */
function unexpectedTokenAt(text: string): number | null {
  let [validLength, invalidLength] = [0, Math.min(text.length, SEARCHED_CHARS_MAX)];
  if (!hasUnexpectedToken(text.slice(0, invalidLength))) return null;
  while (invalidLength - validLength > 1) {
    const middle = Math.floor((validLength + invalidLength) / 2);
    if (hasUnexpectedToken(text.slice(0, middle))) invalidLength = middle;
    else validLength = middle;
  }
  return invalidLength - 1;
}

function hasUnexpectedToken(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch (error) {
    return String(error).endsWith(" is not valid JSON");
  }
}

function describeUnexpectedToken(char: string): string {
  return "[]{},:".includes(char)
    ? `expected a value before '${char}'`
    : "expected a string in double quotes, a number, true, false or null";
}

const TYPOGRAPHIC_QUOTE = /[\u2018-\u201f\u00ab\u00bb\u2032\u2033\u300c-\u300f\uff02\uff07]/;
const INVISIBLE = /(?![ \t\r\n])[\p{Cc}\p{Cf}\p{Z}]/u;

const HINTS: Readonly<Record<string, string>> = {
  "\0": "a zero byte. The text is in UTF-16: save it as UTF-8",
  "'": 'a single quote. Write double quotes (")',
  "/": "a comment. JSON has none: remove it",
  "\\": "a backslash before a quote. The quotes are double-escaped: remove the backslashes",
  $: "an unexpanded variable. A shell does not expand variables inside single quotes",
};

/** Explains common mistakes that V8's message does not: the text looks correct, or a shell or tool has altered it. */
function hintAt(text: string, offset: number): string | null {
  const char = text.charAt(offset);
  if (TYPOGRAPHIC_QUOTE.test(char)) {
    return `a typographic quote (${char}). Write a straight one (")`;
  }
  if (/^'\s*[{[]/.test(text)) {
    return "a single quote around the JSON. This shell supports only double quotes: put the JSON into a file";
  }
  if (HINTS[char] !== undefined) return HINTS[char];
  if (INVISIBLE.test(char)) {
    const code = char.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
    return `an invisible character (U+${code}). Remove it, or write a space`;
  }
  if (/^[\w.%+~-]{1,200}=/.test(text)) {
    return 'this is form data (a=1&b=2). Write JSON: {"a": 1, "b": 2}';
  }
  if (text.startsWith("@")) {
    return "this is the name of a file, not its content. With curl, use --data-binary @file";
  }
  if (text.startsWith("[object ")) {
    return "this is an object that was converted to a string. Serialize it with JSON.stringify instead";
  }
  if (/\p{L}/u.test(char) && /^\s*[{[]/.test(text) && !text.includes('"')) {
    return "text without quotes. A shell may have removed them: put the JSON in single quotes, or into a file";
  }
  return null;
}
