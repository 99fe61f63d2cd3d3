/** @module Reads the properties of a value whose type is unknown, such as parsed JSON or a caught error. */

/** Every property is `unknown`, so the caller must check its type. `null` and `undefined` have no properties. */
export function asRecord(value: unknown): Readonly<Record<PropertyKey, unknown>> {
  return Object(value);
}
