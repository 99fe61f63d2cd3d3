/**
 * @module
 * Lets a program name a lock, board, topic, store, policy or cached value after any string: a user id, a path or a long URL.
 *
 * A plain name is stored as it is. Any other is escaped, and its stored name contains `=`, which no plain name does. So two
 * different strings never share a stored name. These names are stored data: never change how they are made.
 */
import { NAME_LENGTH_MAX, PLAIN_NAME } from "../../kernel/name-rule.ts";
import { sha256Hex } from "./sha256.ts";

/**
 * Separates the prefix of a long name from its digest. Neither this byte nor the marker for a lone surrogate occurs in
 * UTF-8.
 */
const DIGEST_MARK = "=FF";
const SURROGATE_MARK = "=FE";

const ENCODER = /* @__PURE__ */ new TextEncoder();

/** Also false for invalid names, such as an empty string or `undefined`, which are left for the service to reject. */
export function needsEscaping(name: unknown): name is string {
  if (typeof name !== "string" || name === "") return false;
  return !PLAIN_NAME.test(name) || name === "." || name === "..";
}

/**
 * Writes each byte that a plain name cannot have as `=XX`. If the result is too long, its end is replaced with its SHA-256.
 *
 * @example
 * await storedName("auth0|62c1"); // "auth0=7C62c1"
 */
export async function storedName(name: string): Promise<string> {
  if (!needsEscaping(name)) return name;
  const escaped = name.replace(/^\.(?=\.?$)|[^\w.~:@-]/gu, escapeCharacter);
  if (escaped.length <= NAME_LENGTH_MAX) return escaped;
  const digest = DIGEST_MARK + (await sha256Hex(escaped));
  const start = escaped.slice(0, NAME_LENGTH_MAX - digest.length).replace(/=.?$/, "");
  return start + digest;
}

function escapeCharacter(character: string): string {
  const hex = (code: number) => code.toString(16).toUpperCase().padStart(2, "0");
  // UTF-8 would turn all lone surrogates into the same character.
  if (/[\ud800-\udfff]/u.test(character)) return SURROGATE_MARK + hex(character.charCodeAt(0));
  return Array.from(ENCODER.encode(character), (byte) => `=${hex(byte)}`).join("");
}
