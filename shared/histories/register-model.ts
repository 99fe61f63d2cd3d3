/**
 * @module
 * The sequential model of one key of a key-value store, for `linearizability.ts`. It defines which responses are valid
 * when reads, writes and deletes, with or without a condition, run one after another.
 *
 * - Everything in a response must be correct, but a response may be partial: fields that it does not report are omitted
 *   from the record. A `null` record means that the key is known to be absent.
 * - Each write has a unique version. The version of a write whose response was lost is unknown until a later response
 *   reveals it.
 */
import type { Model, Trace } from "./model.ts";

export type Condition =
  /** `If-None-Match: *` */
  | { readonly kind: "absent" }
  /** `If-Match: *` */
  | { readonly kind: "present" }
  /** `If-Match: "version"` */
  | { readonly kind: "version"; readonly version: string }
  | { readonly kind: "value"; readonly value: string };

export type KeyValueCall =
  | { readonly kind: "read" }
  | {
      readonly kind: "write";
      readonly value: string;
      readonly only?: Condition;
      /** The value expires after this time. The model ignores it, and `expiry.ts` handles it instead. */
      readonly ttlMs?: number | undefined;
    }
  | { readonly kind: "delete"; readonly only?: Condition };

/** The fields of an existing record that a response reports. */
export interface Shown {
  readonly value?: string;
  readonly version?: string;
}

export type KeyValueResult =
  | { readonly kind: "found"; readonly record: Shown | null }
  /** `created`: whether there was no record before. */
  | { readonly kind: "done"; readonly version?: string; readonly created?: boolean }
  /** The condition did not hold (a 412). */
  | { readonly kind: "refused"; readonly record?: Shown | null };

export type Held = (Shown & { readonly value: string }) | null;

export interface Register {
  readonly record: Held;
  /** Versions that were revealed only by later responses. No other write may have them. */
  readonly learnt: readonly string[];
}

type KeyValueModel = Model<Register, KeyValueCall, KeyValueResult>;

const createModel = (isCreatedBelieved: boolean): KeyValueModel => ({
  initial: { record: null, learnt: [] },
  step: (register, call, answer) => {
    if (answer?.kind === "found") return call.kind === "read" ? shown(register, answer.record) : [];
    if (call.kind === "read") return answer === null ? [register] : [];
    if (answer?.kind === "refused") return afterRejection(register, call.only, answer.record);
    if (isCreatedBelieved && answer?.created === (register.record !== null)) return [];
    return admitted(register, call.only).flatMap((before): readonly Register[] => {
      if (call.kind === "delete") return [{ ...before, record: null }];
      const { value } = call;
      const version = answer?.version;
      if (version === undefined) return [{ ...before, record: { value } }];
      const isTaken = version === before.record?.version || before.learnt.includes(version);
      return isTaken ? [] : [{ ...before, record: { value, version } }];
    });
  },
  key: ({ record, learnt }) => JSON.stringify([record?.value, record?.version, ...learnt]),
  trace: (call, answer) => ({
    shows: shownBy(call, answer, isCreatedBelieved),
    leaves: leftBy(call, answer),
  }),
});

export const registerModel: KeyValueModel = { ...createModel(true), simpler: createModel(false) };

/** Returns the register updated with what the response reveals, or no state if the response contradicts it. */
function shown(register: Register, seen: Shown | null): readonly Register[] {
  const { record, learnt } = register;
  if (record === null || seen === null) return record === seen ? [register] : [];
  const { value = record.value, version = record.version } = seen;
  if (value !== record.value) return [];
  if (version === undefined || version === record.version) return [register];
  if (record.version !== undefined || learnt.includes(version)) return [];
  return [{ record: { value, version }, learnt: [...learnt, version].toSorted() }];
}

/** Returns the register updated with what the condition implies, or no state if the condition does not hold. */
function admitted(register: Register, only: Condition | undefined): readonly Register[] {
  const { record } = register;
  switch (only?.kind) {
    case undefined:
      return [register];
    case "absent":
      return record === null ? [register] : [];
    case "present":
      return record === null ? [] : [register];
    case "version":
    case "value":
      return record === null ? [] : shown(register, only);
  }
}

/**
 * Returns the states in which the condition could have failed. While the version is unknown, any condition on it may
 * fail.
 */
function afterRejection(
  register: Register,
  only: Condition | undefined,
  seen: Shown | null | undefined,
): readonly Register[] {
  return (seen === undefined ? [register] : shown(register, seen)).filter(
    (state) =>
      admitted(state, only).length === 0 ||
      (only?.kind === "version" && state.record?.version === undefined),
  );
}

/** Returns the states that a result implies, under the names that `leftBy` gives them. */
function shownBy(
  call: KeyValueCall,
  answer: KeyValueResult | null,
  isCreatedBelieved: boolean,
): Trace["shows"] {
  if (answer?.kind === "found") return stateNames(answer.record);
  const only = call.kind === "read" ? undefined : call.only;
  if (answer?.kind === "refused") {
    if (answer.record !== undefined) return stateNames(answer.record);
    if (only?.kind === "absent") return ["present"];
    return only?.kind === "present" ? ["absent"] : ["changed"];
  }
  const before = only === undefined ? [] : conditionNames(only);
  if (!isCreatedBelieved || answer?.created === undefined) return before;
  return [...before, answer.created ? "absent" : "present"];
}

const conditionNames = (only: Condition): Trace["shows"] =>
  only.kind === "absent" || only.kind === "present" ? [only.kind] : stateNames(only);

function stateNames(seen: Shown | null): Trace["shows"] {
  if (seen === null) return ["absent"];
  const { value, version } = seen;
  // A version that no write reported belongs to a write whose response was lost or had no version.
  const otherwise = value === undefined ? "untold version" : `value ${value}`;
  if (version !== undefined) return [`version ${version}`, otherwise];
  return value === undefined ? ["present"] : [otherwise];
}

function leftBy(call: KeyValueCall, answer: KeyValueResult | null): Trace["leaves"] {
  if (call.kind === "read" || answer?.kind === "refused") return [];
  if (call.kind === "delete") return ["changed", "absent"];
  const version = answer?.kind === "done" ? answer.version : undefined;
  const versionName = version === undefined ? "untold version" : `version ${version}`;
  return ["changed", "present", `value ${call.value}`, versionName];
}
