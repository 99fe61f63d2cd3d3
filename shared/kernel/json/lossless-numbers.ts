/**
 * @module
 * Numbers as they were written. `JSON.parse` rounds ids of 17 digits, and `JSON.stringify` makes 1 of 1.0.
 */

/** ECMA-262, "JSON.parse source text access". TypeScript does not know it yet; a runtime without it rounds. */
interface Json {
  readonly rawJSON?: (text: string) => unknown;
  readonly isRawJSON?: (value: unknown) => boolean;
}

/** The reviver's third argument. */
interface Source {
  readonly source?: string;
}

/** What each number that `JSON.stringify` would change has in its text, and much else. */
const MAY_CHANGE = /[\d.]{16}|\d[eE][-+]?\d|\.\d*0(?!\d)|\.0{6}|-0/;

/** False where `JSON.parse` keeps all numbers anyway. */
export function mayChangeNumbers(text: string): boolean {
  return MAY_CHANGE.test(text);
}

/**
 * `JSON.parse`, but `JSON.stringify` writes each number of the result as it was.
 *
 * @param isKept for `Number.isFinite` one beyond the range of a double, such as 1e400, is infinite as usual
 */
export function parseExactly(
  text: string,
  isKept: (value: number) => boolean = () => true,
): unknown {
  const { rawJSON } = JSON as Json;
  if (rawJSON === undefined || !mayChangeNumbers(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value: unknown, at?: Source) => {
    const source = at?.source ?? "";
    const isChanged = typeof value === "number" && `${value}` !== source;
    return isChanged && isKept(value) ? rawJSON(source) : value;
  });
}

/** Whether this is a number that `parseExactly` has kept. Its `typeof` is "object". */
export function isKeptNumber(value: unknown): boolean {
  return (JSON as Json).isRawJSON?.(value) ?? false;
}

/**
 * The text with each number as the nearest double. Earlier versions stored it like this, so the fingerprints of requests are
 * made of it: a repeat is recognised whichever version gets it.
 */
export function roundedJson(text: string): string {
  return JSON.stringify(JSON.parse(text));
}
