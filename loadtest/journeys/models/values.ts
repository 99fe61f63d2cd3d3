/** @module The values that the key-value journeys store. Each identifies its key and the write that produced it. */
import { hash32 } from "../../protocol/random.ts";

/** The number of words in the payload, chosen so that a value has about 250 bytes. */
const PAYLOAD_WORDS = 30;
const SALT = 3;

export interface Value {
  readonly key: number;
  /** 0 for the write of the setup, and n + 1 for the write of request n. */
  readonly write: number;
  readonly payload: string;
}

export function valueFor(seed: number, key: number, write: number): Value {
  const word = hash32(seed + key, write, SALT).toString(36);
  return { key, write, payload: word.padStart(7, "0").repeat(PAYLOAD_WORDS) };
}

/** Whether a load with this seed could have written `candidate`. */
export function isValue(seed: number, candidate: unknown): candidate is Value {
  if (typeof candidate !== "object" || candidate === null) return false;
  const { key, write, payload }: Partial<Record<keyof Value, unknown>> = candidate;
  if (typeof key !== "number" || typeof write !== "number") return false;
  return Number.isInteger(write) && payload === valueFor(seed, key, write).payload;
}
