/**
 * @module
 * A group's start position: `earliest`, `latest`, a message id or a time.
 *
 * A time is a date (`2026-12-24`, in UTC), a date and time with a zone (`2026-12-24T18:00:00+01:00`), or milliseconds
 * since 1970 with 13 digits. A group that starts at a time receives the messages that were produced at or after that
 * time.
 */
const DATE = String.raw`\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])`;
const TIME_OF_DAY = String.raw`(?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:\.\d{1,9})?)?`;
const ZONE = String.raw`(?:Z|[+-](?:[01]\d|2[0-3]):[0-5]\d)`;
const TIME = new RegExp(`^(${DATE})(?:T${TIME_OF_DAY}${ZONE})?$`);
const MILLISECONDS = /^[1-9]\d{12}$/;
/**
 * A message id begins with its 13-digit timestamp; fewer digits would mean a time before 2001. The exception is
 * `0-0-0`, which precedes every message.
 */
const MESSAGE_ID = /^(?:0|[1-9]\d{12})-\d{1,15}-\d{1,2}$/;

/** Matches everything that `isStartPosition` accepts, but also nonexistent dates such as February 30. */
export const START_PATTERN = new RegExp(
  `^(?:earliest|latest|${[MESSAGE_ID, MILLISECONDS, TIME].map(({ source }) => source.slice(1, -1)).join("|")})$`,
);

export function isStartPosition(text: string): boolean {
  return START_PATTERN.test(text) && (!TIME.test(text) || parseTime(text) !== null);
}

/**
 * The highest sequence number in a stream id. It exceeds what Redis can append in one millisecond, and Lua can still
 * represent it exactly.
 */
const SEQUENCE_MAX = 999_999_999_999_999;

/** Returns the stream id after which the group starts, on every partition. */
export function toStreamId(from: string): string {
  if (from === "earliest") return "0";
  if (from === "latest") return "$";
  const atMs = parseTime(from);
  if (atMs !== null) return streamIdBefore(atMs);
  const [ms, sequence] = from.split("-");
  return `${ms}-${sequence}`;
}

/** The last stream id before this time. */
export function streamIdBefore(atMs: number): string {
  return atMs > 0 ? `${atMs - 1}-${SEQUENCE_MAX}` : "0";
}

/** Returns null if the text is not a valid time. */
function parseTime(text: string): number | null {
  if (MILLISECONDS.test(text)) return Number(text);
  const [, date] = TIME.exec(text) ?? [];
  if (date === undefined) return null;
  const midnightMs = Date.parse(`${date}T00:00:00Z`);
  // `Date.parse` may read February 30 as March 2.
  const isRealDate =
    !Number.isNaN(midnightMs) && new Date(midnightMs).toISOString().startsWith(date);
  return isRealDate ? Date.parse(text) : null;
}
