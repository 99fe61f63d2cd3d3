/**
 * @module
 * Converts JSON parameters to Postgres text format, exactly like Neon's proxy (`json_to_pg_text` in
 * proxy/src/serverless/json.rs). null becomes NULL, strings are unchanged, and numbers, booleans and objects become
 * JSON text. An array becomes a Postgres array literal in which every string and object is quoted.
 */
import type { SqlText } from "../database.ts";

/** TypeScript's standard library does not declare these functions yet ("JSON.parse source text access"). */
const { rawJSON, isRawJSON } = JSON as typeof JSON & {
  rawJSON(text: string): unknown;
  isRawJSON(value: unknown): boolean;
};

/**
 * A JSON.parse reviver that preserves every digit of a number such as 9007199254740993. Node supplies the source text
 * in the third argument.
 */
export function keepDigits(
  _key: string,
  value: unknown,
  context?: { readonly source?: string },
): unknown {
  const source = context?.source;
  if (typeof value !== "number" || source === undefined || String(value) === source) return value;
  return rawJSON(source);
}

/** Converts one parsed JSON value to a Postgres parameter. */
export function paramText(value: unknown): SqlText {
  if (value === null) return null;
  if (typeof value === "string") return value;
  if (Array.isArray(value)) return arrayText(value);
  return JSON.stringify(value);
}

function arrayText(values: readonly unknown[]): string {
  return `{${values.map(elementText).join(",")}}`;
}

function elementText(value: unknown): string {
  if (value === null) return "NULL";
  if (Array.isArray(value)) return arrayText(value);
  const json = JSON.stringify(value);
  return typeof value === "object" && !isRawJSON(value) ? JSON.stringify(json) : json;
}
