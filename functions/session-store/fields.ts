import { roundedJson } from "../../shared/kernel/json/lossless-numbers.ts";
import { measureJson } from "../../shared/kernel/json/measure-json.ts";
import { jsonValue } from "../../shared/kernel/json/opaque-values.ts";
import { NAME, NAME_RULE } from "../../shared/kernel/name-rule.ts";
import { JSON_DEPTH_MAX } from "../http/request/json-depth.ts";
import type { Fields } from "./changes.ts";

export type EncodedFields =
  | { readonly kind: "fields"; readonly fields: Fields }
  /** The field holds a number that is too large for a double, such as 1e400. */
  | { readonly kind: "not_finite"; readonly field: string };

/**
 * Encodes field values as JSON. The result is the same JSON value that the caller sent, but without white space.
 *
 * @param values from `parseExactly`, which preserves numbers as they were written, or from an app
 */
export function encodeFields(values: readonly (readonly [string, unknown])[]): EncodedFields {
  const fields: [string, string][] = [];
  for (const [field, value] of values) {
    let hasOnlyFiniteNumbers = true;
    const json = JSON.stringify(value, (_, part: unknown) => {
      if (typeof part === "number" && !Number.isFinite(part)) hasOnlyFiniteNumbers = false;
      return part;
    });
    if (!hasOnlyFiniteNumbers) return { kind: "not_finite", field };
    fields.push([field, json]);
  }
  return { kind: "fields", fields };
}

/**
 * The JSON text of one field that an app sets.
 *
 * @throws TypeError when the name is not 1 to 128 characters of `A-Z a-z 0-9 . _ ~ : @ -`, or is `.` or `..`, or when the
 * value is not JSON
 */
export function fieldJson(field: string, value: unknown): string {
  if (!NAME.test(field)) throw new TypeError(`the field name "${field}" ${NAME_RULE}`);
  const json = stringifyField(field, jsonValue(`the value of the field "${field}"`, value));
  if (json === undefined) throw new TypeError(`the value of the field "${field}" must be JSON`);
  // A request body nests the value inside two objects.
  if (measureJson(json).depth > JSON_DEPTH_MAX - 2) {
    throw new TypeError(
      `the value of the field "${field}" must be nested at most ${JSON_DEPTH_MAX - 2} deep`,
    );
  }
  return json;
}

function stringifyField(field: string, value: unknown): string | undefined {
  try {
    const encoded = encodeFields([["value", value]]);
    return encoded.kind === "fields" ? encoded.fields[0]?.[1] : undefined;
  } catch (cause) {
    // For example, a BigInt from a database, or a circular reference.
    throw new TypeError(`the value of the field "${field}" must be JSON: ${cause}`, { cause });
  }
}

/** Returns the fields as earlier versions stored them. Fingerprints are computed from this form: see `roundedJson`. */
export function roundedFields(fields: Fields): Fields {
  return fields.map(([field, json]) => [field, roundedJson(json)]);
}
