/**
 * @module
 * Keeps `update` and `transaction` from damaging a value that `change` did not see as it is stored: JSON that it got as bytes or text, and
 * long IDs, which it got as rounded numbers.
 */
import { tryParseJson } from "../../../call/response.ts";
import {
  BYTES_TYPE,
  type Content,
  decodeCopy,
  isLongId,
  isUnparsed,
  JSON_OR_BYTES,
  utf8Text,
} from "../value-codec.ts";

/** A JSON number without its sign. */
const NUMBER = /\d+(?:\.\d+)?(?:e[+-]?\d+)?/gi;
/** A string or key, a number or a brace. Backtracking is harmless because it runs only on valid JSON, in which every string ends. */
const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|\d+(?:\.\d+)?(?:e[+-]?\d+)?|[{}]/gi;

/**
 * Returns what to write in place of `current`: the result of `change`, with the exact digits of the long IDs that it kept.
 *
 * @param writer begins the error message
 * @throws TypeError if the write would damage the value
 */
export function checkReplacement(current: Content, next: Content, writer = "update"): Content {
  if (typeof next.body !== "string") return next;
  const text = typeof current.body === "string" ? current.body : (utf8Text(current.body) ?? "");
  if (isUnparsed(current.contentType)) {
    if (!/^[[{]/.test(next.body) || tryParseJson(text) === undefined) return next;
    const form = current.contentType === BYTES_TYPE ? "bytes" : "text/plain";
    throw new TypeError(
      `${writer} cannot replace this value with an object or array, because its JSON is stored as ${form}, and was not parsed. Parse it, and write it with set.`,
    );
  }
  // Nothing was rounded in a value that is read as a string: text that is not JSON, or an ID by itself.
  const mayBeRounded =
    /\d{16}/.test(text) && typeof decodeCopy(current, JSON_OR_BYTES) !== "string";
  return mayBeRounded ? { ...next, body: withExactIds(next.body, text, writer) } : next;
}

function withExactIds(json: string, original: string, writer: string): string {
  /** The large numbers of the original, by their field and the form in which `JSON.stringify` writes them. */
  const sources = new Map<string, string[]>();
  const roundedIds = new Set<number>();
  mapTokens(original, (token, field) => {
    const rounded = Number(token);
    if (!(rounded > Number.MAX_SAFE_INTEGER)) return token;
    const tokens = sources.get(`${field}:${rounded}`) ?? [];
    tokens.push(token);
    sources.set(`${field}:${rounded}`, tokens);
    if (isLongId(token) && Number.isFinite(rounded)) roundedIds.add(rounded);
    return token;
  });
  if (roundedIds.size === 0) return json;
  const spellings = new Set([...roundedIds].flatMap(spell));
  const originalWords = new Set(words(original));
  return mapTokens(json, (token, field) => {
    if (!token.startsWith('"') && roundedIds.has(Number(token)) && token === `${Number(token)}`) {
      // In any other field, or once more than before, it could as well be a number of the caller's own.
      const tokens = sources.get(`${field}:${token}`) ?? [];
      const exact = tokens.pop();
      if (exact !== undefined && tokens.every((other) => other === exact)) return exact;
      throw roundedCopyError(writer, token);
    }
    const copy = words(token).find((word) => spellings.has(word) && !originalWords.has(word));
    if (copy !== undefined) throw roundedCopyError(writer, copy);
    return token;
  });
}

/** Replaces each string and unsigned number. Its `field` is the path of keys that leads to it, without array indexes. */
function mapTokens(json: string, replace: (token: string, field: string) => string): string {
  const keys: unknown[] = [];
  return json.replace(TOKEN, (token, text: string | undefined, colon: string | undefined) => {
    if (token === "{") keys.push("");
    else if (token === "}") keys.pop();
    else {
      if (text && colon) keys.splice(-1, 1, tryParseJson(text));
      return replace(token, JSON.stringify(keys));
    }
    return token;
  });
}

/** The usual ways to turn a number into a string. */
function spell(integer: number): string[] {
  return [10, 16, 36].flatMap((radix) => [
    integer.toString(radix),
    BigInt(integer).toString(radix),
  ]);
}

function words(text: string): string[] {
  return [...(text.match(NUMBER) ?? []), ...(text.match(/[\da-z]+/g) ?? [])];
}

function roundedCopyError(writer: string, copy: string): TypeError {
  return new TypeError(
    `${writer} would write ${copy}, which looks like a rounded copy of a longer ID in this value. Read the exact JSON with kv.request, and use set to store such IDs as strings.`,
  );
}
