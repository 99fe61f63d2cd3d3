/**
 * @module
 * RESP2, the protocol of Redis. Replies are first split and then decoded, because some are passed on as bytes: a decoded
 * reply no longer tells a status from a bulk string, or one kind of null from the other.
 */
import type { Command } from "../command.ts";
import type { Reply } from "./reply-json.ts";

const CR = 0x0d;
const ARRAY = 0x2a;
const BULK = 0x24;
const INTEGER = 0x3a;
const ZERO = 0x30;
/** Begins an error, and the length of a null. */
const MINUS = 0x2d;

/** What to write for these commands: one text, unless an argument is bytes. */
export function encodeCommands(commands: readonly Command[]): readonly (string | Buffer)[] {
  const parts: (string | Buffer)[] = [];
  let text = "";
  for (const { name, written = name, args } of commands) {
    text += `*${args.length + 1}\r\n$${Buffer.byteLength(written)}\r\n${written}\r\n`;
    for (const arg of args) {
      text += `$${Buffer.byteLength(arg)}\r\n`;
      if (typeof arg === "string") text += `${arg}\r\n`;
      else {
        parts.push(text, arg);
        text = "\r\n";
      }
    }
  }
  parts.push(text);
  return parts;
}

/** Splits the bytes of a connection into replies. A long reply that comes in many chunks is read once. */
export class ReplySplitter {
  /** The whole items that the current reply begins with, and how many it still lacks. */
  #begun: Buffer[] = [];
  #itemsLeft = 1;
  /** The beginning of its next item, and how many bytes that lacks at least. */
  #unread: Buffer[] = [];
  #missingBytes = 0;

  /** Returns the replies that this chunk completes. Throws when the bytes are not RESP2. */
  take(chunk: Buffer): readonly Buffer[] {
    this.#unread.push(chunk);
    this.#missingBytes -= chunk.length;
    if (this.#missingBytes > 0) return [];
    const bytes = this.#unread.length === 1 ? chunk : Buffer.concat(this.#unread);
    const replies: Buffer[] = [];
    let start = 0;
    let at = 0;
    while (at < bytes.length) {
      const end = endOfItem(bytes, at);
      this.#missingBytes = end - bytes.length;
      if (end > bytes.length) break;
      this.#itemsLeft += (bytes[at] === ARRAY ? Math.max(0, lengthAt(bytes, at)) : 0) - 1;
      at = end;
      if (this.#itemsLeft > 0) continue;
      const last = bytes.subarray(start, end);
      replies.push(this.#begun.length === 0 ? last : Buffer.concat([...this.#begun, last]));
      this.#begun = [];
      this.#itemsLeft = 1;
      start = end;
    }
    if (start < at) this.#begun.push(bytes.subarray(start, at));
    this.#unread = at < bytes.length ? [bytes.subarray(at)] : [];
    return replies;
  }
}

/** Decodes one whole reply. */
export function decodeReply(bytes: Buffer): Reply {
  let at = 0;
  const next = (): Reply => {
    const start = at;
    const type = bytes[start];
    at = endOfItem(bytes, start);
    if (type === INTEGER) return bytes.toString("latin1", start + 1, at - 2);
    if (type === MINUS) return { message: bytes.toString("utf8", start + 1, at - 2) };
    if (type !== BULK && type !== ARRAY) return bytes.subarray(start + 1, at - 2);
    const length = lengthAt(bytes, start);
    if (length < 0) return null;
    if (type === BULK) return bytes.subarray(at - 2 - length, at - 2);
    const items: Reply[] = [];
    while (items.length < length) items.push(next());
    return items;
  };
  return next();
}

/** Whether this whole reply is an error. */
export function isEncodedError(bytes: Buffer): boolean {
  return bytes[0] === MINUS;
}

/** An item is a line, and for a bulk string its bytes. If it is cut short: where it ends at the earliest. */
function endOfItem(bytes: Buffer, start: number): number {
  let end = start;
  while (end < bytes.length && bytes[end] !== CR) end += 1;
  end += 2;
  const length = bytes[start] === BULK && end <= bytes.length ? lengthAt(bytes, start) : -1;
  return length < 0 ? end : end + length + 2;
}

/** Of the array or bulk string whose whole first line begins at `start`; -1 for a null. */
function lengthAt(bytes: Buffer, start: number): number {
  if (bytes[start + 1] === MINUS) return -1;
  let length = 0;
  for (let at = start + 1; bytes[at] !== CR; at += 1) {
    const digit = (bytes[at] ?? 0) - ZERO;
    if (digit < 0 || digit > 9)
      throw new Error(
        "The server's reply is not RESP2. Check that the address belongs to a Redis server.",
      );
    length = length * 10 + digit;
  }
  return length;
}
