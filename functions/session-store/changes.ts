import { FIELDS_MAX, SESSION_BYTES_MAX } from "./lifetime-policy.ts";

/** One change to a session. A write may contain at most one change per name. */
export type Change =
  | { readonly kind: "set"; readonly name: HashField; readonly value: string }
  | { readonly kind: "unset"; readonly name: HashField }
  /** Adds `value` to an item's quantity, or subtracts if it is negative. The item is removed from the cart at zero. */
  | { readonly kind: "add"; readonly name: HashField; readonly value: number };

/** `d:<field name>` for a field, or `c:<SKU>` for an item in the cart. */
export type HashField = `d:${string}` | `c:${string}`;

export type Fields = readonly (readonly [field: string, json: string])[];

export function fieldChanges(set: Fields, unset: readonly string[]): Change[] {
  return [
    ...set.map(([field, value]): Change => ({ kind: "set", name: `d:${field}`, value })),
    ...unset.map((field): Change => ({ kind: "unset", name: `d:${field}` })),
  ];
}

/** The changes as arguments of `update.lua`. */
export function changeArguments(changes: readonly Change[]): (string | number)[] {
  return changes.flatMap((change) => [
    change.kind,
    change.name,
    change.kind === "unset" ? "" : change.value,
  ]);
}

/** Returns how many bytes the fields count against a session's size limit: their names and their JSON, in UTF-8. */
export function sizeBytes(fields: Fields): number {
  const encoder = new TextEncoder();
  return fields.reduce(
    (sum, [field, json]) => sum + field.length + encoder.encode(json).byteLength,
    0,
  );
}

/** Returns the limit that a session with these fields would exceed, if any. */
export function exceededLimit(fields: Fields): "too_large" | "too_many_fields" | undefined {
  if (sizeBytes(fields) > SESSION_BYTES_MAX) return "too_large";
  return fields.length > FIELDS_MAX ? "too_many_fields" : undefined;
}
