/**
 * @module
 * The cursor for paging through a ranking.
 *
 * A cursor identifies the last entry that was read rather than a position, so a reader neither misses nor repeats an
 * unchanged entry while ranks shift. Callers see opaque text, the base64url of
 *
 *     1 <revision> <ranking id> <stored score> <element>
 */
import { fromBase64Url, toBase64Url } from "../../../shared/kernel/encoding/base64.ts";
import { isScore } from "../score-encoding.ts";

export interface Cursor {
  /** The board's revision. After a reset, the cursor is rejected. */
  readonly revision: string;
  readonly rankingId: string;
  readonly storedScore: number;
  readonly element: string;
}

export const CURSOR_CHARACTERS_MAX = 512;

const FORMAT_VERSION = "1";

/** An element is a member (`ForeignId`), optionally prefixed with its 17-character tiebreaker. */
const CURSOR_PATTERN =
  /^1 ([A-Za-z0-9_-]{1,64}) ([a-zA-Z0-9-]{1,16}) (0|-?[1-9]\d{0,15}) ([^\p{Cc}\p{Surrogate}]{1,273})$/u;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function encodeCursor({ revision, rankingId, storedScore, element }: Cursor): string {
  const text = [FORMAT_VERSION, revision, rankingId, storedScore, element].join(" ");
  return toBase64Url(encoder.encode(text));
}

/** Returns null for text that `encodeCursor` cannot have produced. */
export function decodeCursor(text: string): Cursor | null {
  const bytes = text.length > CURSOR_CHARACTERS_MAX ? null : fromBase64Url(text);
  const fields = bytes && CURSOR_PATTERN.exec(decodeUtf8(bytes));
  if (fields === null) return null;
  const [, revision = "", rankingId = "", score = "", element = ""] = fields;
  const cursor = { revision, rankingId, storedScore: Number(score), element };
  return isScore(cursor.storedScore) && encodeCursor(cursor) === text ? cursor : null;
}

function decodeUtf8(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    return "";
  }
}
