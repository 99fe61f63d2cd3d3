/**
 * @module
 * Preserves JSON numbers exactly as written. `JSON.parse` rounds 17-digit IDs, and `JSON.stringify` turns 1.0 into 1.
 */

/**
 * ECMA-262, "JSON.parse source text access". TypeScript has no types for it yet. On a runtime without it, numbers are
 * rounded.
 */
interface JsonWithRawSupport {
  readonly rawJSON?: (text: string) => unknown;
  readonly isRawJSON?: (value: unknown) => boolean;
}

/** The reviver's third argument. */
interface ReviverContext {
  readonly source?: string;
}

/** Matches every number that a JSON round trip would change. False positives are common and harmless. */
const LOSSY_NUMBER_PATTERN = /[\d.]{16}|\d[eE][-+]?\d|\.\d*0(?!\d)|\.0{6}|-0/;

/** Returns false if a plain JSON round trip is certain to preserve all numbers. */
export function mayChangeNumbers(text: string): boolean {
  return LOSSY_NUMBER_PATTERN.test(text);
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
  const { rawJSON } = JSON as JsonWithRawSupport;
  if (rawJSON === undefined || !mayChangeNumbers(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value: unknown, context?: ReviverContext) => {
    const source = context?.source ?? "";
    const isChanged = typeof value === "number" && `${value}` !== source;
    return isChanged && shouldPreserve(value) ? rawJSON(source) : value;
  });
}

/** Whether `value` is a number that `parseExactly` preserved as raw JSON. Its `typeof` is "object". */
export function isPreservedNumber(value: unknown): boolean {
  return (JSON as JsonWithRawSupport).isRawJSON?.(value) ?? false;
}

/**
 * Rounds each number in `text` to the nearest double. Stored request fingerprints are computed from this form, so a
 * retry is recognized only by it.
 */
export function roundedJson(text: string): string {
  return JSON.stringify(JSON.parse(text));
}

/** The subset of `Response` that this module uses. */
interface JsonResponse {
  readonly headers: { get(name: string): string | null };
  text(): Promise<string>;
}

/**
 * Caches the body of a JSON response, so that both the client and `exactData` can read it. Use this in the client's
 * `fetch`. Other responses are returned unchanged.
 */
export async function withCachedBody<Reply extends JsonResponse>(response: Reply): Promise<Reply> {
  if (!response.headers.get("Content-Type")?.includes("json")) return response;
  // Read lazily, because the client reads a key's value as bytes even if it is JSON.
  const read = response.text.bind(response);
  let text: Promise<string> | undefined;
  Object.defineProperty(response, "text", { value: () => (text ??= read()) });
  return response;
}

/**
 * Parses a result's JSON body again, this time preserving its numbers. This is for programs that write back what they
 * have read, because the client itself rounds as `JSON.parse` does.
 */
export async function exactData<Data>(result: {
  readonly data: Data;
  readonly response: JsonResponse;
}): Promise<Data> {
  return parseExactly(await result.response.text()) as Data;
}
