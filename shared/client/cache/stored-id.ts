/**
 * @module
 * Lets a program cache a value under any string. These ids are stored data: never change how they are made.
 */
import { storedName } from "../methods/stored-name.ts";

/** The longest id that the service stores as it is. */
const ID_BYTES_MAX = 256;
/** The character class matches control characters and lone surrogates. Bundlers rewrite `\p{…}` for old browsers. */
const UNUSABLE = /^\.\.?$|[^ -~\xa0-\ud7ff\ue000-\u{10ffff}]/u;

/**
 * Returns the id unchanged if the service accepts it. Any other id is escaped like a name, and padded with `=` to one
 * byte beyond the maximum length of an unchanged id, so that two different ids never collide.
 */
export async function storedCacheId(id: string): Promise<string> {
  // In JavaScript, an id may be a number. The service rejects anything else that is not a string.
  if (typeof id !== "string") return typeof id === "number" ? `${id}` : id;
  const isShort =
    id.length <= ID_BYTES_MAX / 3 || new TextEncoder().encode(id).length <= ID_BYTES_MAX;
  if (isShort && !UNUSABLE.test(id)) return id;
  return (await storedName(id)).padEnd(ID_BYTES_MAX + 1, "=");
}
