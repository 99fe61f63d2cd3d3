/**
 * @module
 * Reads and validates a single binding. Bindings can be secrets, so the message for a malformed binding states the
 * location and the rule, never the value.
 *
 * Small Workers also read their settings with this module, so it does not import zod.
 */

import { asRecord } from "../kernel/as-record.ts";
import { parseJson } from "../kernel/json/parse-json.ts";
import { partNames } from "./split-variables.ts";

/** The `env` of any Worker: its bindings, secrets and variables, named as in its Wrangler configuration. */
export type WorkerEnv = object;

export type Bindings = Readonly<Record<string, unknown>>;

/** The subset of a zod schema that is needed to validate a value. */
export interface Rule<Value> {
  safeParse(
    value: unknown,
  ):
    | { readonly success: true; readonly data: Value }
    | { readonly success: false; readonly error: { readonly issues: readonly Issue[] } };
}

interface Issue {
  readonly path: readonly PropertyKey[];
  readonly message: string;
}

/**
 * Builds a `Rule` from a function, without zod.
 *
 * @param read returns the parsed data, or a description of the problem
 */
export function defineRule<Value>(
  read: (value: unknown) => { readonly data: Value } | Partial<Issue>,
): Rule<Value> {
  return {
    safeParse(value) {
      const parsedValue = read(value);
      if ("data" in parsedValue) return { success: true, data: parsedValue.data };
      const { path = [], message = "" } = parsedValue;
      return { success: false, error: { issues: [{ path, message }] } };
    },
  };
}

export interface TextFormat {
  readonly form: RegExp;
  /** The error message for a mismatch, such as "it must be a list". */
  readonly message: string;
}

export function textRule({ form, message }: TextFormat): Rule<string> {
  return defineRule((value) =>
    typeof value === "string" && form.test(value) ? { data: value } : { message },
  );
}

export type Setting<Value> =
  | { readonly kind: "set"; readonly value: Value }
  | { readonly kind: "unset"; readonly name: string }
  | MalformedSetting;

/** Why a setting cannot be used. Code branches on `kind` and `name`, never on `sentence`. */
export interface SettingError {
  readonly kind: "unset" | "malformed";
  /** The variable that is at fault, such as `API_KEYS_2`. */
  readonly name: string;
  /** A human-readable error message. It never contains the value. */
  readonly sentence: string;
}

export interface MalformedSetting extends SettingError {
  readonly kind: "malformed";
}

export function unsetSettingError(name: string): SettingError {
  return { kind: "unset", name, sentence: `${name} is not set.` };
}

export function valueOrNull<Value>(setting: Setting<Value>): Value | null {
  return setting.kind === "set" ? setting.value : null;
}

/** Returns the fault of an optional setting, or null if the setting is valid or unset. */
export function optionalSettingError(setting: Setting<unknown>): SettingError | null {
  return setting.kind === "malformed" ? setting : null;
}

/** Returns the fault of a required setting, or null if the setting is valid. */
export function requiredSettingError(setting: Setting<unknown>): SettingError | null {
  return setting.kind === "unset" ? unsetSettingError(setting.name) : optionalSettingError(setting);
}

export function textSetting<Value>(
  env: Bindings,
  name: string,
  schema: Rule<Value>,
): Setting<Value> {
  const value = trimmed(env[name]);
  if (value === "") return { kind: "unset", name };
  return (
    detectAsyncValue(name, value) ??
    detectPasteMistake(name, value) ??
    validate(value, schema, pathUnder(name))
  );
}

/** Reads a JSON binding, which is either a string (a secret) or an object (a `[vars]` table). */
export function jsonSetting<Value>(
  env: Bindings,
  name: string,
  schema: Rule<Value>,
): Setting<Value> {
  const value = trimmed(env[name]);
  if (value === "") return { kind: "unset", name };
  if (typeof value !== "string")
    return detectAsyncValue(name, value) ?? validate(value, schema, pathUnder(name));
  const pasteError = detectPasteMistake(name, value);
  if (pasteError !== null) return pasteError;
  const parsed = parseJson(value);
  if (parsed.kind === "malformed") {
    return { kind: "malformed", name, sentence: `${name} ${parsed.fault}.` };
  }
  return validate(parsed.value, schema, pathUnder(name));
}

const AnyList = defineRule<readonly unknown[]>((value) =>
  Array.isArray(value) ? { data: value } : { message: "it must be a list" },
);

/**
 * Reads a JSON list that may be split across several variables (see `partNames`). An entry that appears in two
 * variables counts once, so that it can be moved without downtime.
 */
export function jsonListSetting<Value>(
  env: Bindings,
  list: string,
  schema: Rule<Value>,
): Setting<Value> {
  const entries: { readonly at: readonly string[]; readonly entry: unknown }[] = [];
  const seen = new Set<string>();
  let isSet = false;
  for (const name of partNames(list)) {
    const part = jsonSetting(env, name, AnyList);
    if (part.kind === "malformed") return part;
    if (part.kind === "unset") continue;
    isSet = true;
    const texts = part.value.map((entry) => JSON.stringify(entry));
    for (const [index, entry] of part.value.entries()) {
      if (!seen.has(texts[index] ?? "")) entries.push({ at: [name, String(index)], entry });
    }
    for (const text of texts) seen.add(text);
  }
  if (!isSet) return { kind: "unset", name: list };
  return validate(
    entries.map(({ entry }) => entry),
    schema,
    ([index, ...path]) => [...(entries[Number(index)]?.at ?? [list]), ...path],
  );
}

/** Reads a space-separated list that may be split across several variables (see `partNames`). */
export function textListSetting<Value>(
  env: Bindings,
  list: string,
  schema: Rule<Value>,
): Setting<Value> {
  const values: unknown[] = [];
  for (const name of partNames(list)) {
    const value = trimmed(env[name]);
    const fault = detectAsyncValue(name, value);
    if (fault !== null) return fault;
    if (value !== "") values.push(value);
  }
  return textSetting({ [list]: values.length > 1 ? values.join(" ") : values[0] }, list, schema);
}

function trimmed(value: unknown): unknown {
  return typeof value === "string" ? value.trim() : (value ?? "");
}

type Path = readonly string[];

const pathUnder =
  (name: string) =>
  (path: Path): Path => [name, ...path];

function validate<Value>(
  value: unknown,
  schema: Rule<Value>,
  locate: (path: Path) => Path,
): Setting<Value> {
  const result = schema.safeParse(value);
  if (result.success) return { kind: "set", value: result.data };
  const [issue] = result.error.issues;
  const at = locate((issue?.path ?? []).map(String));
  const [name = ""] = at;
  return { kind: "malformed", name, sentence: `${at.join(".")} is malformed: ${issue?.message}.` };
}

/** Detects a Secrets Store binding, or the promise that its `get()` returns. Settings are read synchronously. */
function detectAsyncValue(name: string, value: unknown): MalformedSetting | null {
  const isPromise = typeof asRecord(value)["then"] === "function";
  if (!isPromise && typeof asRecord(value)["get"] !== "function") return null;
  const rule = isPromise
    ? "it is a promise, so await it first"
    : "it is a binding, and Secrets Store bindings are not supported. Replace it with a Worker secret (`npx wrangler secret put`, or bindings.secret() with cf)";
  return { kind: "malformed", name, sentence: `${name} is malformed: ${rule}.` };
}

const QUOTES = ['""', "''", "``", "“”", "„“", "‘’"];

/**
 * Detects text that was accidentally pasted along with a value, from a shell or a `.env` snippet: quotes, `export` or
 * `NAME=`.
 */
function detectPasteMistake(name: string, value: unknown): MalformedSetting | null {
  if (typeof value !== "string") return null;
  const malformed = (rule: string) =>
    ({ kind: "malformed", name, sentence: `${name} is malformed: ${rule}.` }) as const;
  if (value.startsWith("export ") || value.startsWith(`${name}=`)) {
    return malformed(`it must be the value alone, without "export" and "${name}=" in front`);
  }
  const outerCharacters = `${value.slice(0, 1)}${value.slice(-1)}`;
  return value.length > 1 && QUOTES.includes(outerCharacters)
    ? malformed("leave out the quotes around it")
    : null;
}
