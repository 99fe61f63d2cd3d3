/** @module Unwraps a result or throws, for buttons, which display what is thrown. */
import type { Problem } from "../../../shared/client/index.ts";

interface Answer {
  readonly data?: unknown;
  readonly error?: Problem | undefined;
}

type DataOf<Given extends Answer> = Extract<Given, { readonly error?: undefined }>["data"];

/** The answer's data. Throws what the service says if it refuses. */
export async function unwrap<Given extends Answer>(answer: Promise<Given>): Promise<DataOf<Given>> {
  const { data, error } = await answer;
  if (error !== undefined) throw new Error(error.detail);
  return data as DataOf<Given>;
}
