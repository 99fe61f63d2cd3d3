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
export interface ReportedRecord {
  readonly value?: string;
  readonly version?: string;
}

export type KeyValueResult =
  | { readonly kind: "found"; readonly record: ReportedRecord | null }
  /** `created`: whether there was no record before. */
  | { readonly kind: "done"; readonly version?: string; readonly created?: boolean }
  /** The condition did not hold (a 412). */
  | { readonly kind: "refused"; readonly record?: ReportedRecord | null };

export type RegisterRecord = (ReportedRecord & { readonly value: string }) | null;

export interface Register {
  readonly record: RegisterRecord;
  /** Versions that were revealed only by later responses. No other write may have them. */
  readonly learnt: readonly string[];
}

type KeyValueModel = Model<Register, KeyValueCall, KeyValueResult>;

const createModel = (checksCreatedFlag: boolean): KeyValueModel => ({
  initial: { record: null, learnt: [] },
  step: (register, call, answer) => {
    if (answer?.kind === "found")
      return call.kind === "read" ? applyObservation(register, answer.record) : [];
    if (call.kind === "read") return answer === null ? [register] : [];
    if (answer?.kind === "refused") return afterRejection(register, call.only, answer.record);
    if (checksCreatedFlag && answer?.created === (register.record !== null)) return [];
    return applyCondition(register, call.only).flatMap((before): readonly Register[] => {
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
    shows: observedStateNames(call, answer, checksCreatedFlag),
    leaves: producedStateNames(call, answer),
  }),
});

export const registerModel: KeyValueModel = { ...createModel(true), simpler: createModel(false) };

/** Returns the register updated with what the response reveals, or no state if the response contradicts it. */
function applyObservation(
  register: Register,
  reported: ReportedRecord | null,
): readonly Register[] {
  const { record, learnt } = register;
  if (record === null || reported === null) return record === reported ? [register] : [];
  const { value = record.value, version = record.version } = reported;
  if (value !== record.value) return [];
  if (version === undefined || version === record.version) return [register];
  if (record.version !== undefined || learnt.includes(version)) return [];
  return [{ record: { value, version }, learnt: [...learnt, version].toSorted() }];
}

/** Returns the register updated with what the condition implies, or no state if the condition does not hold. */
function applyCondition(register: Register, only: Condition | undefined): readonly Register[] {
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
      return record === null ? [] : applyObservation(register, only);
  }
}

/**
 * Returns the states in which the condition could have failed. While the version is unknown, any condition on it may
 * fail.
 */
function afterRejection(
  register: Register,
  only: Condition | undefined,
  reported: ReportedRecord | null | undefined,
): readonly Register[] {
  return (reported === undefined ? [register] : applyObservation(register, reported)).filter(
    (state) =>
      applyCondition(state, only).length === 0 ||
      (only?.kind === "version" && state.record?.version === undefined),
  );
}

/** Returns the states that a result implies, under the names that `producedStateNames` gives them. */
function observedStateNames(
  call: KeyValueCall,
  answer: KeyValueResult | null,
  checksCreatedFlag: boolean,
): Trace["shows"] {
  if (answer?.kind === "found") return stateNames(answer.record);
  const only = call.kind === "read" ? undefined : call.only;
  if (answer?.kind === "refused") {
    if (answer.record !== undefined) return stateNames(answer.record);
    if (only?.kind === "absent") return ["present"];
    return only?.kind === "present" ? ["absent"] : ["changed"];
  }
  const before = only === undefined ? [] : conditionNames(only);
  if (!checksCreatedFlag || answer?.created === undefined) return before;
  return [...before, answer.created ? "absent" : "present"];
}

const conditionNames = (only: Condition): Trace["shows"] =>
  only.kind === "absent" || only.kind === "present" ? [only.kind] : stateNames(only);

function stateNames(reported: ReportedRecord | null): Trace["shows"] {
  if (reported === null) return ["absent"];
  const { value, version } = reported;
  // A version that no write reported belongs to a write whose response was lost or had no version.
  const fallbackName = value === undefined ? "untold version" : `value ${value}`;
  if (version !== undefined) return [`version ${version}`, fallbackName];
  return value === undefined ? ["present"] : [fallbackName];
}

function producedStateNames(call: KeyValueCall, answer: KeyValueResult | null): Trace["leaves"] {
  if (call.kind === "read" || answer?.kind === "refused") return [];
  if (call.kind === "delete") return ["changed", "absent"];
  const version = answer?.kind === "done" ? answer.version : undefined;
  const versionName = version === undefined ? "untold version" : `version ${version}`;
  return ["changed", "present", `value ${call.value}`, versionName];
}
