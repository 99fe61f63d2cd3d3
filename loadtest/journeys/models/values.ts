/** @module The values of the journeys with keys. Each names its key and the write that it comes from, and has about 250 bytes. */
import { hash32 } from "../../protocol/random.ts";

const PAYLOAD_WORDS = 30;
const SALT = 3;

export interface Value {
  readonly key: number;
  /** Write 0 of a key comes from the setup, write n + 1 from request n. */
  readonly write: number;
  readonly payload: string;
}

export function valueFor(seed: number, key: number, write: number): Value {
  const word = hash32(seed + key, write, SALT).toString(36);
  return { key, write, payload: word.padStart(7, "0").repeat(PAYLOAD_WORDS) };
}

/** Whether a load with this seed could have written it. */
export function isValue(seed: number, found: unknown): found is Value {
  const { key, write, payload } = Object(found);
  return Number.isInteger(write) && payload === valueFor(seed, key, write).payload;
}
