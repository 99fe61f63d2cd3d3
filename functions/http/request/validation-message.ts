import type * as z from "zod";

type Issue = Parameters<z.core.$ZodErrorMap>[0];

const TYPES: Readonly<Record<string, string>> = {
  string: "a string",
  number: "a number",
  int: "an integer",
  boolean: "true or false",
  object: "an object",
  record: "an object",
  array: "a list",
  null: "null",
};

const UNITS: Readonly<Record<string, string>> = { string: "character", array: "item" };

/**
 * Builds the message that follows a field's name, as in `body.score must be an integer`. Used for schemas without a
 * message of their own. Returning null selects zod's default.
 */
export const validationMessage: z.core.$ZodErrorMap = (issue) => {
  if (issue.input === undefined && issue.code !== "unrecognized_keys") return "is missing";
  switch (issue.code) {
    case "invalid_type":
      return `must be ${TYPES[issue.expected] ?? issue.expected}`;
    case "too_small":
      return boundMessage(issue, issue.exact ? "exactly" : "at least", issue.minimum);
    case "too_big":
      return boundMessage(issue, issue.exact ? "exactly" : "at most", issue.maximum);
    case "invalid_value":
      return `must be ${oneOf(issue.values)}`;
    case "unrecognized_keys":
      return `has ${formatKeys(issue.keys)}, which this call does not know. Remove it, or check the spelling`;
    default:
      return null;
  }
};

function boundMessage(issue: Issue, limit: string, value: number | bigint): string {
  const unit = "origin" in issue ? UNITS[String(issue.origin)] : undefined;
  if (unit === undefined) return `must be ${limit} ${value}`;
  return `must have ${limit} ${value} ${unit}${Number(value) === 1 ? "" : "s"}`;
}

function oneOf(values: readonly unknown[]): string {
  const texts = values.map((value) => JSON.stringify(value)).join(", ");
  return values.length === 1 ? texts : `one of ${texts}`;
}

function formatKeys(keys: readonly string[]): string {
  const texts = keys.slice(0, 3).map((key) => JSON.stringify(key));
  return keys.length > 3 ? `${texts.join(", ")} and others` : texts.join(", ");
}
