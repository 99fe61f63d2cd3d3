/** @module Unwraps a result or throws, for buttons, which display what is thrown. */
import type { Problem } from "../../../shared/client/index.ts";

interface Answer {
  readonly data?: unknown;
  readonly error?: Problem | undefined;
}

type DataOf<Given extends Answer> = Extract<Given, { readonly error?: undefined }>["data"];

/** Returns the result's data, or throws an error with the problem's detail. */
export async function unwrap<Given extends Answer>(answer: Promise<Given>): Promise<DataOf<Given>> {
  const { data, error } = await answer;
  if (error !== undefined) throw new Error(error.detail);
  return data as DataOf<Given>;
}
