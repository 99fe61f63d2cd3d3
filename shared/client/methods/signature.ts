/**
 * @module
 * Checks the arguments of the public methods before anything is sent. Each pattern lists its methods, most in
 * a `signatures.ts`, with one of these rules for each parameter. Values are checked where they are encoded (`jsonValue`), and
 * the ranges of numbers by the service.
 */
import { asRecord } from "../../kernel/as-record.ts";
import { describeKind, isKey, KEY_RULE } from "../../kernel/key-rule.ts";
import { badOption, checkOptions, checkRecord, mistake } from "./unknown-options.ts";

/** Returns the argument that the method gets. The rule of a field also gets its `siblings`. @throws KvError */
export type Rule = (argument: unknown, method: string, siblings?: unknown) => unknown;

/** The rules of each method's parameters. `slips.worker.test.ts` fails if a public method has none. */
export type Signatures = Readonly<Record<string, readonly Rule[]>>;

export const CALL_OPTIONS: readonly string[] = ["deadlineMs", "signal"];
export const PAGE_OPTIONS: readonly string[] = ["cursor", ...CALL_OPTIONS];
export const LIST_OPTIONS: readonly string[] = ["prefix", "limit", ...PAGE_OPTIONS];
export const MESSAGE_OPTIONS: readonly string[] = ["key", "delayMs", "deliverAt"];

export const anything: Rule = (argument) => argument;

/** A key, name or ID. A number is the same key as its text. */
export const key: Rule = (argument, method) => {
  if (isKey(argument)) return `${argument}`;
  // The key may be personal data, so the error does not quote it.
  const detail = `${method}: a key, name or ID ${KEY_RULE}, not ${describeKind(argument)}.`;
  throw badOption(detail, "bad_path");
};

export const callback: Rule = (argument, method) => {
  if (typeof argument === "function") return argument;
  throw mistake(`${method} needs a function, not ${describeKind(argument)}.`);
};

export function listOf(rule: Rule): Rule {
  return (argument, method) => {
    if (Array.isArray(argument)) return Array.from(argument, (item) => rule(item, method));
    throw badOption(`${method} needs an array, not ${describeKind(argument)}.`, "bad_body");
  };
}

export const keys: Rule = /* @__PURE__ */ listOf(key);

export const keyOrKeys: Rule = (argument, method) =>
  (Array.isArray(argument) ? keys : key)(argument, method);

/** @param nested the rules of options that hold records or lists of their own */
export function options(known: readonly string[], nested?: Record<string, Rule>): Rule {
  return fieldsRule(checkOptions, known, nested);
}

/** Like `options`, for an object that cannot be omitted, such as an operation of a batch. */
export function record(known: readonly string[], nested?: Record<string, Rule>): Rule {
  return fieldsRule(checkRecord, known, nested);
}

function fieldsRule(
  check: typeof checkOptions,
  known: readonly string[],
  nested: Record<string, Rule> = {},
): Rule {
  return (argument, method) => {
    check(method, argument, known);
    for (const name in nested) {
      const value = asRecord(argument)[name];
      if (value !== undefined) nested[name]?.(value, `${method}'s ${name}`, argument);
    }
    return argument;
  };
}

export const callOptions: Rule = /* @__PURE__ */ options(CALL_OPTIONS);
export const pageOptions: Rule = /* @__PURE__ */ options(PAGE_OPTIONS);
export const listOptions: Rule = /* @__PURE__ */ options(LIST_OPTIONS);

/**
 * Session stores have a `destroy(id)` that deletes one entry, so anything but options is rejected. That includes
 * `undefined`, which may be the ID of a visitor without a session.
 */
export function destroyOptions(
  erases: string,
  toRemove: string,
  own: readonly string[] = [],
): Rule {
  const known = [...own, ...CALL_OPTIONS];
  return (argument, method) => {
    // Compared by name, because a test runner may create objects in another realm.
    const isPlain =
      asRecord(argument) === argument && (argument?.constructor?.name ?? "Object") === "Object";
    if (isPlain && Object.keys(asRecord(argument)).every((name) => known.includes(name)))
      return argument;
    throw mistake(
      `${method} erases the whole ${erases}, and takes no argument except { ${known.join(", ")} }. To remove ${toRemove}.`,
    );
  };
}

/** Returns the arguments that the method gets. @throws KvError */
export function checkArguments<Arguments extends unknown[]>(
  method: string,
  rules: readonly Rule[],
  given: Arguments,
): Arguments {
  // Only `destroy` tells `undefined` from no argument.
  if (method === "destroy" && given.length === 0) return given;
  const checked = rules.map((rule, index) => rule(given[index], method));
  if (given.length > rules.length && given.slice(rules.length).some((more) => more !== undefined)) {
    throw mistake(
      `${method} takes ${rules.length} argument${rules.length === 1 ? "" : "s"}, and would ignore the others. Pass several keys as an array, and wrap a callback in an arrow function.`,
    );
  }
  return checked as Arguments;
}

/** Wraps the asynchronous methods that have a signature, so that they reject if an argument breaks its rule. */
export function withChecks<Methods extends object>(
  signatures: Signatures,
  methods: Methods,
): Methods {
  const checked = { ...methods };
  for (const [name, rules] of Object.entries(signatures)) {
    const method = Reflect.get(methods, name) as (...given: unknown[]) => unknown;
    Reflect.set(checked, name, (...given: unknown[]) => {
      try {
        return method(...checkArguments(name, rules, given));
      } catch (error) {
        return rejected(error);
      }
    });
  }
  return checked;
}

/** Rejects with `await` and, for a listing, with `for await`. */
function rejected(error: unknown): Promise<never> & AsyncIterable<never> {
  const failure = Promise.reject(error);
  return Object.assign(failure, { [Symbol.asyncIterator]: () => ({ next: () => failure }) });
}
