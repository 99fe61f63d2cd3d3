/**
 * @module
 * The rules for options, which go by an option's name and so are the same in every method and middleware. An option that
 * would be ignored throws, and so does one that would silently widen a call or drop its guard.
 */

import { asRecord } from "../../kernel/as-record.ts";
import { describeKind, isKey, KEY_RULE } from "../../kernel/key-rule.ts";
import { reportMistake } from "../../kernel/report-mistake.ts";
import { KvError } from "../problem.ts";

/** The options that name something. */
const KEYS = new Set(
  "key prefix start end member topic space idempotencyKey reservation".split(" "),
);

/**
 * The other options whose absence could expose, delete or double something, drop a guard, or run work early. A failed
 * lookup must not turn into their default.
 */
const GUARDS = new Set(
  "ids since ifUnchanged ifVersion ifAbsent held checks by min max cost maxPages deliverAt".split(
    " ",
  ),
);

/** Whether `undefined` throws for this option. Its type must then exclude `undefined`. */
export const isGuard = (name: string): boolean => KEYS.has(name) || GUARDS.has(name);

/** The same for a header of `kv.request`. The condition of a read only saves its body. */
export const isGuardHeader = (route: string, name: string): boolean =>
  !route.startsWith("GET ") && /^(If-|Kv-Fence)/i.test(name);

/** Our options for expiry and conditions, with what other stores call them. */
const EQUIVALENTS = [
  ["ttlMs", /^(ttl|expir|max_?age|time_?to_?live|[ep]x(at)?$)/i],
  ["ifAbsent", /^(nx|ifabsent|ifnotexists?|onlyifnew|ifnonematch)$/i],
  ["ifVersion", /^(xx|ifversion|ifmatch|ifeq|onlyif(match)?|condition)$/i],
] as const;

/** The options that take a time or a duration. */
const TIMES = /Ms$|^(at|deliverAt|from|since)$/;

/**
 * @param method begins the error message
 * @param known the names of all its options
 * @throws KvError if `options` is not an object, has any other option, or has `undefined` or `null` for a guard
 */
export function checkOptions(method: string, options: unknown, known: readonly string[]): void {
  if (options === undefined) return;
  checkIsObject(method, options, mistake);
  checkFields(method, options, known, mistake);
}

/** Like `checkOptions`, for an argument such as a message. A visitor may have sent it, so it never raises the alert. */
export function checkRecord(method: string, record: unknown, known: readonly string[]): void {
  checkIsObject(method, record);
  checkFields(method, record, known, usageError);
}

function checkFields(
  method: string,
  fields: unknown,
  known: readonly string[],
  unknownOption: (detail: string) => KvError,
): void {
  const values = asRecord(fields);
  for (const name in values) {
    const value = values[name];
    if (!known.includes(name)) {
      if (value !== undefined || isGuard(name))
        throw unknownOption(`${method} has no option ${name}. It takes ${known.join(", ")}.`);
    } else if (value === undefined) {
      if (isGuard(name)) throw undefinedGuard(method, name);
    } else if (
      name === "held" ? !value : value === null && isGuard(name) && name !== "ifUnchanged"
    ) {
      throw badOption(missingValue(method, name, value));
    } else if (KEYS.has(name) && !isKey(value)) {
      throw badOption(`${method}: ${name} ${KEY_RULE}, not ${describeKind(value)}.`);
    } else if (typeof value === "object" && TIMES.test(name) && isTemporal(value)) {
      const conversion = name.endsWith("Ms") ? 'total("milliseconds")' : "epochMilliseconds";
      throw badOption(`${method}: ${name} cannot be a Temporal value. Pass its ${conversion}.`);
    }
  }
}

const tagOf = (value: unknown) => Object.prototype.toString.call(value);
const isTemporal = (value: unknown) => tagOf(value).startsWith("[object Temporal.");

/** @throws KvError for anything whose fields are not options, such as a TTL, a promise or a signal */
export function checkIsObject(
  method: string,
  options: unknown,
  toError: (detail: string) => KvError = badOption,
): void {
  if (tagOf(options) === "[object Object]") return;
  throw toError(`${method} takes its options as an object, not ${describeKind(options)}.`);
}

/** It raises no alert, because a visitor can cause it, as by omitting a header. */
export function undefinedGuard(method: string, name: string): KvError {
  return usageError(missingValue(method, name, undefined));
}

function missingValue(method: string, name: string, value: unknown): string {
  const advice =
    name === "ifVersion" && method !== "request"
      ? "If the key may be missing, pass its entry as ifUnchanged."
      : `Check the value first. To do without ${name}, omit it.`;
  return `${method} got ${name}: ${value}. ${advice}`;
}

/**
 * The rule for adapters, whose callers are libraries that also pass the options of other back ends. Only a condition
 * or an expiry that would be ignored throws.
 *
 * @param expiries the adapter's own options for an expiry
 * @throws KvError
 */
export function rejectIgnoredGuards(
  method: string,
  options: unknown,
  expiries: readonly string[] = [],
): void {
  if (options === undefined || options === null) return;
  checkIsObject(method, options, mistake);
  const values = asRecord(options);
  const lacksExpiry = expiries.length > 0 && expiries.every((name) => !values[name]);
  for (const [name, value] of Object.entries(values)) {
    const [ours] = EQUIVALENTS.find(([, foreign]) => foreign.test(name)) ?? [];
    if (ours === "ttlMs") {
      if (value && lacksExpiry)
        throw mistake(`${method} has no option ${name}. Use ${expiries[0]}, in seconds.`);
    } else if (
      /^(ifUnchanged|ifVersion|held|checks|idempotencyKey)$/.test(name) ||
      (ours && value)
    ) {
      throw mistake(`${method} has no option ${name}. Use the store's own methods for that.`);
    }
  }
}

/** The error for an invalid value, which a visitor may have sent. */
export function badOption(detail: string, code = "bad_query"): KvError {
  return new KvError({ code, status: 400, retryable: false, detail });
}

/** The error for a call that is wrong whatever its values are. It raises the alert. */
export function mistake(detail: string): KvError {
  return reportMistake(usageError(detail));
}

/** Its status is 500, because apps pass a 400 on to the visitor. */
function usageError(detail: string): KvError {
  // @error usage_error: The call has an unknown option, or `undefined` for one that [must have a
  //   value](docs/concepts.md#pass-optional-values), so nothing was sent. Correct the code as `detail` says.
  return new KvError({ code: "usage_error", status: 500, retryable: false, detail });
}
