/**
 * @module
 * Where a group starts, as the caller writes it: `earliest`, `latest`, the id of a message, or a time.
 *
 * A time is a date (`2026-12-24`, in UTC), a date and time with a zone (`2026-12-24T18:00:00+01:00`), or milliseconds since
 * 1970 with 13 digits. A group that starts at a time receives the messages that were produced at it or later.
 */
const DATE = String.raw`\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])`;
const CLOCK = String.raw`(?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:\.\d{1,9})?)?`;
const ZONE = String.raw`(?:Z|[+-](?:[01]\d|2[0-3]):[0-5]\d)`;
const TIME = new RegExp(`^(${DATE})(?:T${CLOCK}${ZONE})?$`);
const MILLISECONDS = /^[1-9]\d{12}$/;
/**
 * The id of a message begins with the time when it was produced. With fewer digits it would be before 2001, except `0-0-0`,
 * which is before every message.
 */
const MESSAGE_ID = /^(?:0|[1-9]\d{12})-\d{1,15}-\d{1,2}$/;

/** Everything that `isStart` accepts, and dates that are in no calendar. */
export const START_PATTERN = new RegExp(
  `^(?:earliest|latest|${[MESSAGE_ID, MILLISECONDS, TIME].map(({ source }) => source.slice(1, -1)).join("|")})$`,
);

export function isStart(text: string): boolean {
  return START_PATTERN.test(text) && (!TIME.test(text) || timeOf(text) !== null);
}

/** More messages than Redis can append in a millisecond, and small enough to be exact in a script. */
const SEQUENCE_MAX = 999_999_999_999_999;

/** The stream id behind which the group starts, on every partition. */
export function streamIdOf(from: string): string {
  if (from === "earliest") return "0";
  if (from === "latest") return "$";
  const atMs = timeOf(from);
  if (atMs !== null) return streamIdBefore(atMs);
  const [ms, sequence] = from.split("-");
  return `${ms}-${sequence}`;
}

/** The last stream id before this time. */
export function streamIdBefore(atMs: number): string {
  return atMs > 0 ? `${atMs - 1}-${SEQUENCE_MAX}` : "0";
}

/** Null for what is no time. */
function timeOf(text: string): number | null {
  if (MILLISECONDS.test(text)) return Number(text);
  const [, date] = TIME.exec(text) ?? [];
  if (date === undefined) return null;
  const midnightMs = Date.parse(`${date}T00:00:00Z`);
  // A parser may read 30 February as 2 March.
  const isInCalendar =
    !Number.isNaN(midnightMs) && new Date(midnightMs).toISOString().startsWith(date);
  return isInCalendar ? Date.parse(text) : null;
}
