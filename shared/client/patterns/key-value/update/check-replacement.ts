/**
 * @module
 * Keeps `update` from damaging a value that `change` did not see as it is stored: JSON that it got as bytes or text, and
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
/** Backtracking is harmless because it runs only on valid JSON, in which every string ends. */
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|\d+(?:\.\d+)?(?:e[+-]?\d+)?/gi;

/**
 * Returns what to write in place of `current`: the result of `change`, with the exact digits of the long IDs that it kept.
 *
 * @throws TypeError if the write would damage the value
 */
export function checkReplacement(current: Content, next: Content): Content {
  if (typeof next.body !== "string") return next;
  const text = typeof current.body === "string" ? current.body : (utf8Text(current.body) ?? "");
  if (isUnparsed(current.contentType)) {
    if (!/^[[{]/.test(next.body) || tryParseJson(text) === undefined) return next;
    const form = current.contentType === BYTES_TYPE ? "bytes" : "text/plain";
    throw new TypeError(
      `update cannot replace this value with an object or array, because its JSON is stored as ${form}, and was not parsed. Parse it, and write it with set.`,
    );
  }
  // Nothing was rounded in a value that is read as a string: text that is not JSON, or an ID by itself.
  const mayBeRounded =
    /\d{16}/.test(text) && typeof decodeCopy(current, JSON_OR_BYTES) !== "string";
  return mayBeRounded ? { ...next, body: withExactIds(next.body, text) } : next;
}

function withExactIds(json: string, original: string): string {
  /** The numbers of the original, by the form in which `JSON.stringify` writes them. */
  const sources = new Map<string, Set<string>>();
  for (const [token] of original.matchAll(STRING_OR_NUMBER)) {
    if (token.startsWith('"') || Number(token) <= Number.MAX_SAFE_INTEGER) continue;
    const rounded = `${Number(token)}`;
    sources.set(rounded, (sources.get(rounded) ?? new Set<string>()).add(token));
  }
  const ids = new Map([...sources].filter(([, tokens]) => [...tokens].some(isLongId)));
  if (ids.size === 0) return json;
  const originalDigits = new Set(original.match(NUMBER));
  const isRoundedId = (digits: string) => ids.has(digits) && !originalDigits.has(digits);
  return json.replace(STRING_OR_NUMBER, (token) => {
    const [exact = token, ...lookalikes] = ids.get(token) ?? [];
    const inString = token.startsWith('"') ? token.match(NUMBER)?.find(isRoundedId) : undefined;
    if (lookalikes.length === 0 && inString === undefined) return exact;
    throw new TypeError(
      `update would write ${inString ?? token}, which is a rounded copy of a longer ID in this value. Read the exact JSON with kv.request, and use set to store such IDs as strings.`,
    );
  });
}
