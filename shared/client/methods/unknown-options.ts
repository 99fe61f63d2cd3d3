/**
 * @module
 * The rules for options, which go by an option's name and so are the same in every method and middleware. An option that
 * would be ignored throws, and so does one that would silently widen a call or drop its guard.
 */
import { asRecord } from "../../kernel/as-record.ts";
import { describeKind, isKey, KEY_RULE } from "../../kernel/key-rule.ts";
import { KvError } from "../problem.ts";

/** The options that name something. */
const KEYS = new Set(
  "key prefix start end member topic space idempotencyKey reservation".split(" "),
);

/** The other options that select, guard or count. A failed lookup must not turn into their default. */
const GUARDS = new Set(
  "ids since window period ifVersion ifAbsent held checks increments send by min max cost maxPages".split(
    " ",
  ),
);

export const isGuard = (name: string): boolean => KEYS.has(name) || GUARDS.has(name);

/** Our options for expiry and conditions, with what other stores call them. */
const EQUIVALENTS = [
  ["ttlMs", /^(ttl|expir|max_?age|time_?to_?live|[ep]x(at)?$)/i],
  ["ifAbsent", /^(nx|ifabsent|ifnotexists?|onlyifnew|ifnonematch)$/i],
  ["ifVersion", /^(xx|ifversion|ifmatch|ifeq|onlyif(match)?|condition)$/i],
] as const;

/**
 * @param method begins the error message
 * @param known the names of all its options
 * @throws KvError if `options` is not an object, has any other option, or has `undefined` or `null` for one that selects,
 * guards or counts
 */
export function checkOptions(method: string, options: unknown, known: readonly string[]): void {
  if (options === undefined) return;
  checkIsObject(method, options);
  const values = asRecord(options);
  for (const name in values) {
    const value = values[name];
    if (!known.includes(name)) {
      if (value !== undefined || isGuard(name) || name === "ifUnchanged")
        throw badOption(`${method} has no option ${name}. It takes ${known.join(", ")}.`);
    } else if (
      isGuard(name) &&
      (value === undefined || value === null || (name === "held" && !value))
    ) {
      throw undefinedGuard(method, name, value);
    } else if (KEYS.has(name) && !isKey(value)) {
      throw badOption(`${method}: ${name} ${KEY_RULE}, not ${describeKind(value)}.`);
    }
  }
}

/** @throws KvError for anything whose fields are not options, such as a TTL, a promise or a signal */
export function checkIsObject(method: string, options: unknown): void {
  if (Object.prototype.toString.call(options) === "[object Object]") return;
  throw badOption(`${method} takes its options as an object, not ${describeKind(options)}.`);
}

export function undefinedGuard(method: string, name: string, value: unknown): KvError {
  const advice =
    name === "ifVersion" && method !== "request"
      ? "If the key may be missing, pass its entry as ifUnchanged."
      : `Check the value first. To do without ${name}, omit it.`;
  return badOption(`${method} got ${name}: ${value}. ${advice}`);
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
  checkIsObject(method, options);
  const values = asRecord(options);
  const lacksExpiry = expiries.length > 0 && expiries.every((name) => !values[name]);
  for (const [name, value] of Object.entries(values)) {
    const [ours] = EQUIVALENTS.find(([, foreign]) => foreign.test(name)) ?? [];
    if (ours === "ttlMs") {
      if (value && lacksExpiry)
        throw badOption(`${method} has no option ${name}. Use ${expiries[0]}, in seconds.`);
    } else if (
      /^(ifUnchanged|ifVersion|held|checks|idempotencyKey)$/.test(name) ||
      (ours && value)
    ) {
      throw badOption(`${method} has no option ${name}. Use the store's own methods for that.`);
    }
  }
}

export function badOption(detail: string, code = "bad_query"): KvError {
  return new KvError({ code, status: 400, retryable: false, detail });
}
