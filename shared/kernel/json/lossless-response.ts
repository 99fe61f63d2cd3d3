/**
 * @module
 * Responses with all numbers exactly as they were written, for programs that write back what they have read. The client
 * itself rounds as `JSON.parse` does.
 */
import { parseExactly } from "./lossless-numbers.ts";

/** What is needed of a `Response`. */
interface JsonResponse {
  readonly headers: { get(name: string): string | null };
  text(): Promise<string>;
}

/** For the `fetch` of a client whose answers are read with `exactData`. Leaves what is not JSON alone. */
export async function readableTwice<Reply extends JsonResponse>(response: Reply): Promise<Reply> {
  if (!response.headers.get("Content-Type")?.includes("json")) return response;
  // Not before somebody asks: the value of a key is read as bytes, also if it is JSON.
  const read = response.text.bind(response);
  let text: Promise<string> | undefined;
  Object.defineProperty(response, "text", { value: () => (text ??= read()) });
  return response;
}

/** The data of an answer in JSON. */
export async function exactData<Data>(answer: {
  readonly data: Data;
  readonly response: JsonResponse;
}): Promise<Data> {
  return parseExactly(await answer.response.text()) as Data;
}
