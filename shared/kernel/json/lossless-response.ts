/**
 * @module
 * Reads responses without changing their numbers, for programs that write back what they have read. The client itself
 * rounds as `JSON.parse` does.
 */
import { parseExactly } from "./lossless-numbers.ts";

/** The subset of `Response` that this module uses. */
interface JsonResponse {
  readonly headers: { get(name: string): string | null };
  text(): Promise<string>;
}

/**
 * Caches the body of a JSON response, so that both the client and `exactData` can read it. Use this in the client's
 * `fetch`. Other responses are returned unchanged.
 */
export async function readableTwice<Reply extends JsonResponse>(response: Reply): Promise<Reply> {
  if (!response.headers.get("Content-Type")?.includes("json")) return response;
  // Read lazily, because the client reads a key's value as bytes even if it is JSON.
  const read = response.text.bind(response);
  let text: Promise<string> | undefined;
  Object.defineProperty(response, "text", { value: () => (text ??= read()) });
  return response;
}

/** Parses a result's JSON body again, this time preserving its numbers. */
export async function exactData<Data>(result: {
  readonly data: Data;
  readonly response: JsonResponse;
}): Promise<Data> {
  return parseExactly(await result.response.text()) as Data;
}
