/** @module Unwraps a result or throws, for buttons, which display what is thrown. */
import type { Problem } from "../../../shared/client/index.ts";

interface RequestResult {
  readonly data?: unknown;
  readonly error?: Problem | undefined;
}

type DataOf<Result extends RequestResult> = Extract<Result, { readonly error?: undefined }>["data"];

/** Returns the result's data, or throws an error with the problem's detail. */
export async function unwrap<Result extends RequestResult>(
  result: Promise<Result>,
): Promise<DataOf<Result>> {
  const { data, error } = await result;
  if (error !== undefined) throw new Error(error.detail);
  return data as DataOf<Result>;
}
