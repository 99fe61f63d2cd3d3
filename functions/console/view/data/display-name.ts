/** @module Shows stored names as the application writes them, and searches them that way. */
import {
  originalName,
  STORED_PREFIX_LENGTH_MAX,
  storedName,
  storedPrefix,
} from "../../../../shared/client/methods/stored-name.ts";
import { NAME } from "../../../../shared/kernel/name-rule.ts";

/** A name that was too long to store: its start, which may end within a character, and its digest. */
const SHORTENED = /^(.{1,61})=FF([0-9a-f]{64})$/;
const DIGEST_LENGTH_SHOWN = 8;

/** Returns the name that the user gave. Of a shortened name, it returns the start and enough digits to tell it apart. */
export function displayName(stored: string): string {
  // The padding of a cached value's ID is the only place where `=` is doubled.
  const [name = ""] = stored.split("==");
  const [, start, digest = ""] = SHORTENED.exec(name) ?? [];
  if (start === undefined) return originalName(name) ?? stored;
  return `${decodeStart(start)}… (${digest.slice(0, DIGEST_LENGTH_SHOWN)})`;
}

function decodeStart(start: string): string {
  return originalName(start) ?? decodeStart(start.slice(0, -1));
}

export interface NameSearch {
  /** The text that the user has entered. */
  readonly text: string;
  /** The stored name that equals the text. */
  readonly exactName: string;
  /** What the service can filter by. */
  readonly prefix: string;
  /** Whether a stored name begins with the text. That is unknown if it was shortened to less than the text. */
  readonly match: (name: string) => "yes" | "no" | "unknown";
}

/** A search among names that are stored as they are. */
export function searchPlainNames(text: string): NameSearch {
  return {
    text,
    exactName: text,
    prefix: text,
    match: (name) => (name.startsWith(text) ? "yes" : "no"),
  };
}

/** As on the command line, a valid stored name stands for itself. It also finds the names that are shown that way. */
export async function searchEscapedNames(text: string): Promise<NameSearch> {
  const isStored = NAME.test(text);
  const escaped = storedPrefix(text);
  const exactName = isStored ? text : await storedName(text);
  const start = escaped.slice(0, STORED_PREFIX_LENGTH_MAX).replace(/=.?$/, "");
  // The two readings of a text agree up to its first `=`.
  const prefix = isStored ? start.replace(/=.*/, "") : start;
  const match = (name: string) => {
    if (name.startsWith(escaped) || (isStored ? name.startsWith(text) : name === exactName))
      return "yes";
    return name.startsWith(start) && SHORTENED.test(name) ? "unknown" : "no";
  };
  return { text, exactName, prefix, match };
}
