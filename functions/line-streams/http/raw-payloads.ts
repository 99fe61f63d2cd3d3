/**
 * @module
 * Extracts the source text of the payloads in a request, so that consumers receive it unchanged, with the same numbers,
 * key order and whitespace. `JSON.parse` has already accepted the text, so this module only finds where each payload
 * begins and ends.
 */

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

function endOfString(json: string, start: number): number {
  for (let offset = start + 1; offset < json.length; offset += 1) {
    if (json[offset] === "\\") offset += 1;
    else if (json[offset] === '"') return offset + 1;
  }
  return json.length;
}

const SCALAR_END = /[\s,\]}]/g;

function endOfScalar(json: string, start: number): number {
  SCALAR_END.lastIndex = start;
  return SCALAR_END.exec(json)?.index ?? json.length;
}
