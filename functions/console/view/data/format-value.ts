/** @module Formats a stored value as JSON, text or bytes, preserving every digit and the order of fields. */
import { parseExactly } from "../../../../shared/kernel/json/lossless-numbers.ts";

export interface FormattedValue {
  readonly kind: "JSON" | "text" | "bytes";
  /** Indented JSON, the text, or the first bytes in hexadecimal. */
  readonly text: string;
}

/** Matches one JSON token: a string, a punctuation mark, or another literal. */
export const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]:,]|[^\s{}[\]:,"]+/g;
const LINE_ENDING = /\r\n?|\n/g;
const HEX_DUMP_BYTES_MAX = 1_024;
const PREVIEW_BYTES = 90;
/** The deepest indentation. Without a limit, the text would grow with the square of the depth. */
const DEPTH_MAX = 20;

export function formatValue(bytes: Uint8Array, type: string): FormattedValue {
  const text = decodeText(bytes);
  if (text === null) {
    const hex = Array.from(bytes.slice(0, HEX_DUMP_BYTES_MAX), (byte) =>
      byte.toString(16).padStart(2, "0"),
    );
    return { kind: "bytes", text: hex.join(" ") + (bytes.length > HEX_DUMP_BYTES_MAX ? " …" : "") };
  }
  const mayBeJson = /json/i.test(type) || /^\s*[{["]/.test(text);
  return mayBeJson && isJson(text)
    ? { kind: "JSON", text: indentJson(text) }
    : { kind: "text", text };
}

/**
 * Converts edited text back to the format of the original value, such as compact JSON or CRLF line endings.
 *
 * @throws Error if the original value is JSON and the text is not. The content type does not tell, because the adapters
 * store JSON as text
 */
export function restoreOriginalFormat(text: string, before: Uint8Array, type: string): string {
  const old = decodeText(before) ?? "";
  const shown = formatValue(before, type);
  const wasJson = shown.kind === "JSON";
  if (wasJson && text === shown.text) return old;
  if (wasJson) parseJsonInput(text);
  if (wasJson && old === compactJson(old)) return compactJson(text);
  return restoreLineEndings(text, old);
}

/** A textarea turns each line ending into \n. An unchanged line gets its own back, and another that of the line in its place. */
function restoreLineEndings(text: string, old: string): string {
  const endings = old.match(LINE_ENDING) ?? [];
  // Each line's positions, the first one last.
  const positions = new Map<string, number[]>();
  for (const [at, line] of [...old.split(LINE_ENDING).entries()].toReversed())
    positions
      .set(line, positions.get(line) ?? [])
      .get(line)
      ?.push(at);
  const restore = (line: string, at: number) =>
    line + (endings[positions.get(line)?.pop() ?? at] ?? endings.at(-1) ?? "\n");
  const edited = text.split("\n");
  return edited.slice(0, -1).map(restore).join("") + edited.at(-1);
}

/** The beginning of a value, for a list. */
export function formatPreview(base64: string): string {
  const start = atob(base64.slice(0, (PREVIEW_BYTES / 3) * 4));
  return formatBytesPreview(Uint8Array.from(start, (character) => character.charCodeAt(0)));
}

export function formatBytesPreview(value: Uint8Array): string {
  const bytes = value.subarray(0, PREVIEW_BYTES);
  return decodeText(bytes, { stream: bytes.length === PREVIEW_BYTES }) ?? "(bytes)";
}

/**
 * Parses JSON that a user has entered, preserving all digits of its numbers.
 *
 * @throws Error with a hint on JSON syntax
 */
export function parseJsonInput(text: string): unknown {
  if (isJson(text)) return parseExactly(text);
  throw new Error(
    'This is not valid JSON. Write a string as "red", and an object as {"color":"red"}.',
  );
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Decodes UTF-8. Returns null if the bytes are invalid or contain control characters that suggest binary data. With
 * `stream`, the last character may be incomplete.
 */
function decodeText(bytes: Uint8Array, options?: { readonly stream: boolean }): string | null {
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes, options);
    return bytes.some((byte) => byte < 9 || (byte > 13 && byte < 27)) ? null : text;
  } catch {
    return null;
  }
}

export function compactJson(json: string): string {
  return json.match(JSON_TOKEN)?.join("") ?? "";
}

function indentJson(json: string): string {
  let depth = 0;
  const line = (depthChange: number) => {
    depth += depthChange;
    return `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  };
  return compactJson(json).replace(new RegExp(`{}|\\[]|${JSON_TOKEN.source}`, "g"), (token) => {
    if (token === "{" || token === "[") return token + line(1);
    if (token === "}" || token === "]") return line(-1) + token;
    if (token === ",") return token + line(0);
    return token === ":" ? ": " : token;
  });
}
