/**
 * @module
 * The sequential model of one key of a key-value store, for `linearizability.ts`: which responses are valid when reads,
 * writes and deletes, with or without a condition, come one after the other.
 *
 * - Everything that a response says must be correct. A response may say less: what it does not mention is left out of
 *   the record here; a `null` record means that the key is known to be absent.
 * - Each write has a version of its own. The version of a write whose reply was lost is unknown until a later response
 *   shows it.
 */
import type { Model } from "./model.ts";
import type { Trace } from "./state-dependencies.ts";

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
      /** The value expires after this time. The model does not know that: see `expiry.ts`. */
      readonly ttlMs?: number | undefined;
    }
  | { readonly kind: "delete"; readonly only?: Condition };

/** What an answer says about an existing record. */
export interface Shown {
  readonly value?: string;
  readonly version?: string;
}

export type KeyValueAnswer =
  | { readonly kind: "found"; readonly record: Shown | null }
  /** `created`: whether there was no record before. */
  | { readonly kind: "done"; readonly version?: string; readonly created?: boolean }
  /** The condition did not hold, as a 412 says. */
  | { readonly kind: "refused"; readonly record?: Shown | null };

export type Held = (Shown & { readonly value: string }) | null;

export interface Register {
  readonly record: Held;
  /** Versions that became known only through later answers. No other write may have them. */
  readonly learnt: readonly string[];
}

type KeyValueModel = Model<Register, KeyValueCall, KeyValueAnswer>;

const modelOf = (isCreatedBelieved: boolean): KeyValueModel => ({
  initial: { record: null, learnt: [] },
  step: (register, call, answer) => {
    if (answer?.kind === "found") return call.kind === "read" ? shown(register, answer.record) : [];
    if (call.kind === "read") return answer === null ? [register] : [];
    if (answer?.kind === "refused") return afterRefusal(register, call.only, answer.record);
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

export const registerModel: KeyValueModel = { ...modelOf(true), simpler: modelOf(false) };

/** The register with what the answer adds, or no state if the answer contradicts it. */
function shown(register: Register, seen: Shown | null): readonly Register[] {
  const { record, learnt } = register;
  if (record === null || seen === null) return record === seen ? [register] : [];
  const { value = record.value, version = record.version } = seen;
  if (value !== record.value) return [];
  if (version === undefined || version === record.version) return [register];
  if (record.version !== undefined || learnt.includes(version)) return [];
  return [{ record: { value, version }, learnt: [...learnt, version].toSorted() }];
}

/** The register with what the condition tells about it, or no state if the condition does not hold. */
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

/** While the version is unknown, a condition on it may fail as well. */
function afterRefusal(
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

/** The states that an answer refers to, under the names that `leftBy` gives them. */
function shownBy(
  call: KeyValueCall,
  answer: KeyValueAnswer | null,
  isCreatedBelieved: boolean,
): Trace["shows"] {
  if (answer?.kind === "found") return namesOf(answer.record);
  const only = call.kind === "read" ? undefined : call.only;
  if (answer?.kind === "refused") {
    if (answer.record !== undefined) return namesOf(answer.record);
    if (only?.kind === "absent") return ["present"];
    return only?.kind === "present" ? ["absent"] : ["changed"];
  }
  const before = only === undefined ? [] : conditionNames(only);
  if (!isCreatedBelieved || answer?.created === undefined) return before;
  return [...before, answer.created ? "absent" : "present"];
}

const conditionNames = (only: Condition): Trace["shows"] =>
  only.kind === "absent" || only.kind === "present" ? [only.kind] : namesOf(only);

function namesOf(seen: Shown | null): Trace["shows"] {
  if (seen === null) return ["absent"];
  const { value, version } = seen;
  // A version that no write's answer named belongs to a write whose answer was lost or did not name it.
  const otherwise = value === undefined ? "untold version" : `value ${value}`;
  if (version !== undefined) return [`version ${version}`, otherwise];
  return value === undefined ? ["present"] : [otherwise];
}

function leftBy(call: KeyValueCall, answer: KeyValueAnswer | null): Trace["leaves"] {
  if (call.kind === "read" || answer?.kind === "refused") return [];
  if (call.kind === "delete") return ["changed", "absent"];
  const version = answer?.kind === "done" ? answer.version : undefined;
  const versionName = version === undefined ? "untold version" : `version ${version}`;
  return ["changed", "present", `value ${call.value}`, versionName];
}
