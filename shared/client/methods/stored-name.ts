/**
 * @module
 * Lets a program name a lock, board, topic, store, policy or cached value after any string: a user id, a path or a long URL.
 *
 * A plain name is stored as it is. Any other is escaped, and its stored name contains `=`, which no plain name does. So two
 * different strings never share a stored name. These names are stored data: never change how they are made.
 */
import { fitsInUtf8 } from "../../kernel/encoding/utf8-size.ts";
import { NAME_LENGTH_MAX, PLAIN_NAME } from "../../kernel/name-rule.ts";
import { sha256Hex } from "../platform/sha256.ts";

/**
 * Separates the prefix of a long name from its digest. Neither this byte nor the marker for a lone surrogate occurs in
 * UTF-8.
 */
const DIGEST_MARK = "=FF";
const SURROGATE_MARK = "=FE";

/** How much of a long name precedes the mark and the 64 digits of its digest. */
export const STORED_PREFIX_LENGTH_MAX = 61;

const ENCODER = /* @__PURE__ */ new TextEncoder();

/** Also false for invalid names, such as an empty string or `undefined`, which are left for the service to reject. */
export function needsEscaping(name: unknown): name is string {
  if (typeof name !== "string" || name === "") return false;
  return !PLAIN_NAME.test(name) || name === "." || name === "..";
}

/**
 * Returns the name under which the methods store a board, topic, group, store, policy, space or lock, for `kv.request`.
 *
 * A plain name is unchanged. Other bytes are written as `=XX`, and if the result is too long, its end is replaced with its
 * SHA-256. Never pass the result to a method, which would escape it again. Names that `kv.request` lists are already
 * stored names, so do not convert them.
 *
 * @example
 * await storedName("auth0|62c1"); // "auth0=7C62c1"
 */
export async function storedName(name: string): Promise<string> {
  if (!needsEscaping(name)) return name;
  const escaped = escapeName(name);
  if (escaped.length <= NAME_LENGTH_MAX) return escaped;
  const digest = DIGEST_MARK + (await sha256Hex(escaped));
  const start = escaped.slice(0, STORED_PREFIX_LENGTH_MAX).replace(/=.?$/, "");
  return start + digest;
}

/**
 * Turns a name from a listing, such as a board's or a consumer group's, back into the name that the methods take. Returns
 * `null` if there is none to recover, as for a long name that was shortened with a hash.
 *
 * @example
 * originalName("auth0=7C62c1"); // "auth0|62c1"
 */
export function originalName(stored: string): string | null {
  try {
    const withSurrogates = stored.replace(/=FE([0-9A-F]{4})/g, (_, hex: string) =>
      String.fromCharCode(Number.parseInt(hex, 16)),
    );
    const name = decodeURIComponent(withSurrogates.replace(/=/g, "%"));
    return escapeName(name) === stored ? name : null;
  } catch {
    return null;
  }
}

/** Escapes the start of a name, to search for stored names. */
export function storedPrefix(prefix: string): string {
  return prefix.replace(/[^\w.~:@-]/gu, escapeCharacter);
}

/** Returns the stored name, unless that is too long. */
export function escapeName(name: string): string {
  return storedPrefix(name).replace(/^\.(?=\.?$)/, escapeCharacter);
}

function escapeCharacter(character: string): string {
  const hex = (code: number) => code.toString(16).toUpperCase().padStart(2, "0");
  // UTF-8 would turn all lone surrogates into the same character.
  if (/[\ud800-\udfff]/u.test(character)) return SURROGATE_MARK + hex(character.charCodeAt(0));
  return Array.from(ENCODER.encode(character), (byte) => `=${hex(byte)}`).join("");
}

/** The longest cache id that the service stores as it is. */
export const ID_BYTES_MAX = 256;
/** The character class matches control characters and lone surrogates. Bundlers rewrite `\p{…}` for old browsers. */
const UNSTORABLE_ID = /^\.\.?$|[^ -~\xa0-\ud7ff\ue000-\u{10ffff}]/u;

/**
 * Returns a cache id unchanged if the service accepts it. Any other id is escaped like a name, and padded with `=` to one
 * byte beyond the maximum length of an unchanged id, so that two different ids never collide. Like names, these ids
 * are stored data: never change how they are made.
 */
export async function storedCacheId(id: string): Promise<string> {
  if (fitsInUtf8(id, ID_BYTES_MAX) && !UNSTORABLE_ID.test(id)) return id;
  return (await storedName(id)).padEnd(ID_BYTES_MAX + 1, "=");
}
