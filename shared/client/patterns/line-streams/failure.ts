/**
 * @module
 * Turns what a handler threw into the failure that is stored with its message.
 */

import { asRecord } from "../../../kernel/as-record.ts";
import { BrandedError } from "../../../kernel/isolate-wide.ts";
import { tenantNote } from "../../../kernel/tenant-names.ts";
import { hideKey } from "../../problem.ts";

/**
 * Throw this from a message handler when no retry can help. The message becomes a dead letter at once.
 *
 * @example
 * if (!user) throw new PermanentError(`User ${payload.userId} does not exist.`);
 */
export class PermanentError extends BrandedError {
  protected static override readonly brand: string = "PermanentError@1";
  override readonly name: string = "PermanentError";
}

/**
 * Throw this from a message handler to wait longer than the usual backoff, up to a day. Up to 10% of jitter is added.
 * The delivery counts towards `maxDeliveries`. Other messages continue, except in the same partition of an ordered group.
 * If `handleAll` throws it with a delay, the whole group first waits, for up to five minutes, and that costs no delivery.
 * A 429 may lack the header, so supply a default there: without a delay, the batch is searched for bad messages.
 *
 * @example
 * throw new RetryAfterError("Rate limited", response.headers.get("Retry-After") ?? 1_000);
 */
export class RetryAfterError extends BrandedError {
  protected static override readonly brand: string = "RetryAfterError@1";
  override readonly name: string = "RetryAfterError";
  /**
   * Milliseconds, or the text of a `Retry-After` header: `30` is 30 ms, and `"30"` is 30 s. A time can be an HTTP date, ISO 8601
   * or a `Date`, which is stored as an HTTP date. If it is null, the usual backoff applies. An invalid value also logs a warning.
   */
  readonly retryAfter: number | string | null;

  constructor(
    message: string,
    // biome-ignore lint/style/noRestrictedGlobals: a type, which does not read the clock
    retryAfter: number | string | Date | null | undefined,
    options?: { cause?: unknown },
  ) {
    super(message, options);
    this.retryAfter =
      // biome-ignore lint/style/noRestrictedGlobals: converting a time does not read the clock
      retryAfter instanceof Date ? toHttpDate(retryAfter.getTime()) : (retryAfter ?? null);
  }
}

/** Rounds up to whole seconds, so that the retry is not early. */
function toHttpDate(atMs: number): string {
  // biome-ignore lint/style/noRestrictedGlobals: converting a time does not read the clock
  return new Date(Math.ceil(atMs / 1_000) * 1_000).toUTCString();
}

export const ERROR_CHARACTERS_MAX = 1_000;
/** How deep to follow `error.cause`. */
const CAUSES_MAX = 3;
const CAUSE_SEPARATOR = ", caused by ";

export interface Failure {
  /** May contain user data: it is stored, and never logged. */
  readonly error?: string | undefined;
  /** The message becomes a dead letter without further deliveries. */
  readonly permanent: boolean;
}

export function toFailure(thrown: unknown): Failure {
  const parts = [describe(thrown)];
  let { cause } = asRecord(thrown);
  for (; cause !== undefined && parts.length <= CAUSES_MAX; { cause } = asRecord(cause)) {
    parts.push(describe(cause));
  }
  return { error: joinCauses(parts), permanent: thrown instanceof PermanentError };
}

/** Keeps the short parts whole, and divides the rest of the limit evenly, so that no long message hides its cause. */
function joinCauses(parts: readonly string[]): string {
  let room = ERROR_CHARACTERS_MAX - CAUSE_SEPARATOR.length * (parts.length - 1);
  let sharers = parts.length;
  for (const length of parts.map((part) => part.length).sort((a, b) => a - b)) {
    if (sharers === 1 || length > room / sharers) break;
    room -= length;
    sharers -= 1;
  }
  return parts.map((part) => truncateError(part, Math.floor(room / sharers))).join(CAUSE_SEPARATOR);
}

/** Whether this failure makes the message a dead letter. */
export function isFinal(
  { permanent }: Failure,
  { deliveries }: { readonly deliveries: number },
  maxDeliveries: number,
): boolean {
  return permanent || deliveries >= maxDeliveries;
}

export interface LoggedGroup {
  readonly tenant?: string | undefined;
  readonly topic: string;
  readonly group: string;
}

/** Begins a log line about a group. */
export function groupLabel({ tenant, topic, group }: LoggedGroup): string {
  return `${topic}.${group}${tenantNote(tenant)}`;
}

export interface FailureNotes {
  readonly advice?: string;
  readonly willRetry?: boolean;
}

/** Logs a failed message by its ID, because its payload and key may contain user data. */
export function logFailedMessage(
  group: LoggedGroup,
  id: string,
  error: unknown,
  { advice = "", willRetry = false }: FailureNotes = {},
): void {
  const failed = `${groupLabel(group)}: message ${id} has failed`;
  if (willRetry) console.warn(`${failed}, and will be retried.${advice}`, hideKey(error));
  else console.error(`${failed}.${advice}`, hideKey(error));
}

/** The log line for a new dead letter. It contains neither the payload nor the error. */
export function deadLetterNotice(group: LoggedGroup, id: string): string {
  return `${groupLabel(group)}: message ${id} became a dead letter. See its lastError with deadLetters() or in the console, then redrive or discard it.`;
}

/** Truncates a text to `lengthMax` characters, and replaces lone surrogates. */
export function truncateError(text: string, lengthMax: number = ERROR_CHARACTERS_MAX): string {
  const isLong = text.length > lengthMax;
  const short = isLong ? `${text.slice(0, lengthMax - 1)}…` : text;
  return short.replace(/[\ud800-\udfff]/gu, "\uFFFD");
}

function describe(thrown: unknown): string {
  try {
    const text = String(thrown);
    return text === "[object Object]" ? (JSON.stringify(thrown) ?? text) : text;
  } catch {
    return "(an error that cannot be converted to a string)";
  }
}
