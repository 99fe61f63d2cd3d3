/**
 * @module
 * Detects unknown options that would never reach the service's validation. JavaScript callers pass them, often in code
 * that was written for Workers KV, Redis or Deno KV.
 */
import { asRecord } from "../../kernel/as-record.ts";
import { warnOnce } from "../../kernel/warnings.ts";
import { KvError } from "../problem.ts";

/** Our options for expiry and conditions, with what other stores call them. Ignoring one would store the wrong thing. */
const EQUIVALENTS = [
  ["ttlMs", /^(ttl|expir|max_?age|time_?to_?live|[ep]x(at)?$)/i],
  ["ifAbsent", /^(nx|ifabsent|ifnotexists|onlyifnew|ifnonematch)$/i],
  ["ifVersion", /^(xx|ifversion|ifmatch|ifeq|onlyif(match)?|condition)$/i],
] as const;

const COMMON_OPTIONS = ["deadlineMs", "signal"];
const BATCH_GUARDS = ["checks", "increments"];

/**
 * Rejects another store's option if the method has an equivalent that is not set, and logs any other unknown option once.
 *
 * @param knownOptions the method's options, besides `deadlineMs` and `signal`
 * @param isMissingInOperation for a method whose operations have their own options: whether one of them lacks this option
 * @throws KvError
 */
export function checkOptions(
  method: string,
  options: object | undefined,
  knownOptions: readonly string[],
  isMissingInOperation?: (name: string) => boolean,
): void {
  for (const name of rejectForeignOptions(method, options, knownOptions, isMissingInOperation))
    warnOnce(`${method} has no option ${name}, so it is ignored.`);
}

/** Like `checkOptions`, but returns the other unknown options instead of logging them. @throws KvError */
export function rejectForeignOptions(
  method: string,
  options: object | undefined,
  knownOptions: readonly string[],
  isMissingInOperation?: (name: string) => boolean,
): readonly string[] {
  if (options && typeof options !== "object") {
    const message = `${method} takes its options as an object, not a ${typeof options}.`;
    // Throw if the method has a TTL, because other stores take a TTL or an amount in this position. For other methods
    // only warn, because the value may be the index that `keys.map(store.get)` passes.
    if (knownOptions.includes("ttlMs")) throw badOption(message);
    warnOnce(`${message} The argument is ignored.`);
    return [];
  }
  const values = asRecord(options);
  const isWrite = knownOptions.includes("idempotencyKey") || knownOptions.includes("ttlMs");
  if (isWrite) rejectConditions(method, options, knownOptions);
  const unknown: string[] = [];
  for (const name of Object.keys(values)) {
    if (knownOptions.includes(name) || COMMON_OPTIONS.includes(name)) continue;
    if (values[name] === undefined || values[name] === false) continue;
    const message = `${method} has no option ${name}`;
    // A batch must not apply without its guards because they are misspelled.
    const plural = name.toLowerCase().replace(/s?$/, "s");
    if (BATCH_GUARDS.includes(plural) && knownOptions.includes(plural) && values[name]) {
      throw badOption(`${message}. Use ${plural}.`);
    }
    const [ownName = ""] =
      EQUIVALENTS.find(([, foreignPattern]) => foreignPattern.test(name)) ?? [];
    if (
      ownName &&
      (isMissingInOperation?.(ownName) ??
        (knownOptions.includes(ownName) && values[ownName] === undefined))
    ) {
      const locationHint = isMissingInOperation ? " in each operation" : "";
      const unit = ownName === "ttlMs" ? ", a duration in milliseconds" : "";
      throw badOption(`${message}. Use ${ownName}${locationHint}${unit}.`);
    }
    if (/^keepttl$/i.test(name) && knownOptions.includes("ifAbsent")) {
      throw badOption(`${message}. Use update with keepTtl.`);
    }
    unknown.push(name);
  }
  return unknown;
}

/** Rejects `ifUnchanged`, even if undefined, and `checks`, in a write that would ignore them. @throws KvError */
export function rejectConditions(
  method: string,
  options: unknown,
  knownOptions: readonly string[] = [],
): void {
  const values = asRecord(options);
  const reject = (name: string, validPlace: string) => {
    if (knownOptions.includes(name)) return;
    throw badOption(`${method} has no option ${name}. Use it in ${validPlace}.`);
  };
  if ("ifUnchanged" in values)
    reject("ifUnchanged", "set, delete, or a batch's put, delete or checks");
  if (Array.isArray(values["checks"])) reject("checks", "the options of batch");
}

export function badOption(detail: string, code = "bad_query"): KvError {
  return new KvError({ code, status: 400, retryable: false, detail });
}
