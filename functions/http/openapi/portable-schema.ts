/**
 * @module
 * Rewrites JSON schemas into equivalent forms that the client generators for Python, Go and Java handle correctly.
 */
import type * as z from "zod";
import { implicitConstraint } from "./implicit-constraint.ts";

type Schema = z.core.JSONSchema.BaseSchema;

/** Rewrites a schema and its subschemas in place. */
export function makePortable(schema: Schema): void {
  simplifyUnion(schema);
  // Without a format, an integer has 32 bits in Java, and a number has 32 bits in Go.
  if (hasType(schema, "integer")) schema.format = "int64";
  if (hasType(schema, "number")) schema.format = "double";
  // In Java, a constant boolean becomes an enum that does not compile.
  if (typeof schema.const === "boolean") {
    Object.assign(schema, implicitConstraint({ const: schema.const }));
    delete schema.const;
  }
  const { properties = {}, required = [], additionalProperties, items, anyOf, oneOf } = schema;
  // Go would send an unset field as null, which can have another meaning.
  for (const [name, field] of Object.entries(properties)) {
    if (
      typeof field === "object" &&
      !required.includes(name) &&
      [field, ...(field.anyOf ?? [])].some((option) => hasType(option, "null"))
    )
      field["x-omitempty"] = true;
    // openapi-generator writes no Python client at all if a field has only this type.
    if (typeof field === "object" && field.type === "null")
      Object.assign(field, { type: ["string", "null"] }, implicitConstraint({ const: null }));
  }
  for (const part of [
    Object.values(properties),
    additionalProperties,
    items,
    anyOf,
    oneOf,
  ].flat()) {
    if (typeof part === "object") makePortable(part);
  }
}

function hasType(schema: Schema, type: "integer" | "number" | "null"): boolean {
  return [schema.type].flat().includes(type);
}

function simplifyUnion(schema: Schema): void {
  const { anyOf } = schema;
  if (anyOf === undefined) return;
  // Python rejects all but the first of several constants.
  const values = anyOf.map((option) => option.const);
  if (values.every(Number.isInteger)) {
    Object.assign(schema, { type: "integer", enum: values });
    delete schema.anyOf;
    return;
  }
  // Java cannot compile a union that has a default or a date. A date's `pattern` still describes it.
  for (const option of anyOf) {
    if (option.type === typeof schema.default) option.default = schema.default;
    if (option.format === "date-time") delete option.format;
  }
  delete schema.default;
}
