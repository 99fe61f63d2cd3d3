/**
 * @module
 * Extracts the source text of the payloads in a request, so that consumers receive it unchanged, with the same numbers,
 * key order and whitespace. This module only finds where each payload begins and ends, and leaves validation to
 * `JSON.parse`.
 */
import { endOfString } from "../../../shared/kernel/json/measure-json.ts";
import { PAYLOAD_BYTES_MAX } from "../../http/request/message.ts";

/** JSON may escape any letter of a name. */
const PAYLOAD_NAME =
  /^"(?:p|\\u0070)(?:a|\\u0061)(?:y|\\u0079)(?:l|\\u006[cC])(?:o|\\u006[fF])(?:a|\\u0061)(?:d|\\u0064)"$/;

/** Shorter payloads take little memory, and stay in the text. That also bounds the number of separate parses. */
const SHORT_PAYLOAD_CHARACTERS = 1_024;

/**
 * Validates the payloads one at a time and replaces each with `null`, so that they are never all in memory as parsed
 * values. It leaves the text from a malformed payload on as it is.
 */
export function withoutPayloads(json: string): string {
  const kept: string[] = [];
  let keptFrom = 0;
  for (let offset = json.indexOf('"'); offset >= 0; offset = json.indexOf('"', offset)) {
    const name = json.slice(offset, endOfString(json, offset));
    offset = skipSpace(json, offset + name.length);
    if (json[offset] !== ":" || !PAYLOAD_NAME.test(name)) continue;
    const start = skipSpace(json, offset + 1);
    offset = endOfValue(json, start);
    if (offset - start <= SHORT_PAYLOAD_CHARACTERS) continue;
    // A larger payload is rejected later, whatever it contains.
    if (offset - start <= PAYLOAD_BYTES_MAX && !isJson(json.slice(start, offset))) break;
    kept.push(json.slice(keptFrom, start));
    keptFrom = offset;
  }
  return [...kept, json.slice(keptFrom)].join("null");
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns the payload of `{payload}`, or the payloads of `{messages: [{payload}, …]}` in order. */
export function extractPayloadTexts(json: string): string[] {
  const root = splitObject(json, 0);
  const messages = root.get("messages");
  if (messages === undefined) return [root.get("payload") ?? "null"];
  return splitArray(messages).map((text) => splitObject(text, 0).get("payload") ?? "null");
}

/** Maps each key of the object that begins at `from` to the text of its value. The last duplicate key wins. */
function splitObject(json: string, from: number): Map<string, string> {
  const members = new Map<string, string>();
  let offset = skipSpace(json, skipSpace(json, from) + 1);
  while (json[offset] !== "}" && offset < json.length) {
    const nameEnd = endOfString(json, offset);
    const name: unknown = JSON.parse(json.slice(offset, nameEnd));
    const start = skipSpace(json, skipSpace(json, nameEnd) + 1);
    const end = endOfValue(json, start);
    members.set(String(name), json.slice(start, end));
    offset = skipComma(json, end);
  }
  return members;
}

function splitArray(json: string): string[] {
  const elements: string[] = [];
  let offset = skipSpace(json, skipSpace(json, 0) + 1);
  while (json[offset] !== "]" && offset < json.length) {
    const end = endOfValue(json, offset);
    elements.push(json.slice(offset, end));
    offset = skipComma(json, end);
  }
  return elements;
}

function skipComma(json: string, end: number): number {
  const offset = skipSpace(json, end);
  return json[offset] === "," ? skipSpace(json, offset + 1) : offset;
}

function skipSpace(json: string, from: number): number {
  let offset = from;
  while (offset < json.length && json.charCodeAt(offset) <= 0x20) offset += 1;
  return offset;
}

function endOfValue(json: string, start: number): number {
  const first = json[start];
  if (first === '"') return endOfString(json, start);
  if (first !== "{" && first !== "[") return endOfScalar(json, start);
  let depth = 0;
  for (let offset = start; offset < json.length; offset += 1) {
    const character = json[offset];
    if (character === '"') offset = endOfString(json, offset) - 1;
    else if (character === "{" || character === "[") depth += 1;
    else if ((character === "}" || character === "]") && --depth === 0) return offset + 1;
  }
  return json.length;
}

const SCALAR_END = /[\s,\]}]/g;

function endOfScalar(json: string, start: number): number {
  SCALAR_END.lastIndex = start;
  return SCALAR_END.exec(json)?.index ?? json.length;
}
