/**
 * @module
 * Preserves JSON numbers exactly as written. `JSON.parse` rounds 17-digit IDs, and `JSON.stringify` turns 1.0 into 1.
 */

/**
 * ECMA-262, "JSON.parse source text access". TypeScript has no types for it yet. On a runtime without it, numbers are
 * rounded.
 */
interface Json {
  readonly rawJSON?: (text: string) => unknown;
  readonly isRawJSON?: (value: unknown) => boolean;
}

/** The reviver's third argument. */
interface Source {
  readonly source?: string;
}

/** Matches every number that a JSON round trip would change. False positives are common and harmless. */
const MAY_CHANGE = /[\d.]{16}|\d[eE][-+]?\d|\.\d*0(?!\d)|\.0{6}|-0/;

/** Returns false if a plain JSON round trip is certain to preserve all numbers. */
export function mayChangeNumbers(text: string): boolean {
  return MAY_CHANGE.test(text);
}

/**
 * Like `JSON.parse`, but `JSON.stringify` reproduces each number of the result exactly as it was written.
 *
 * @param shouldPreserve selects the numbers to preserve. With `Number.isFinite`, a number outside the range of a
 * double, such as 1e400, becomes Infinity as usual
 */
export function parseExactly(
  text: string,
  shouldPreserve: (value: number) => boolean = () => true,
): unknown {
  const { rawJSON } = JSON as Json;
  if (rawJSON === undefined || !mayChangeNumbers(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value: unknown, at?: Source) => {
    const source = at?.source ?? "";
    const isChanged = typeof value === "number" && `${value}` !== source;
    return isChanged && shouldPreserve(value) ? rawJSON(source) : value;
  });
}

/** Whether `value` is a number that `parseExactly` preserved as raw JSON. Its `typeof` is "object". */
export function isPreservedNumber(value: unknown): boolean {
  return (JSON as Json).isRawJSON?.(value) ?? false;
}

/**
 * Rounds each number in `text` to the nearest double. Earlier versions stored this form, so request fingerprints are
 * computed from it. That way, any version recognizes a retry.
 */
export function roundedJson(text: string): string {
  return JSON.stringify(JSON.parse(text));
}
