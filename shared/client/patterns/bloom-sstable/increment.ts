/** @module The options of `increment`, which a batch's and a transaction's increments share. */
import { asRecord } from "../../../kernel/as-record.ts";
import type { CallOptions } from "../../call/call-types.ts";
import type { KeyOptions } from "../key-value/methods.ts";

export interface IncrementOptions extends CallOptions, Pick<KeyOptions, "held"> {
  /** Names the event, so that it counts once within a day. A repeat returns the first result. Default: a new key for each call. */
  readonly idempotencyKey?: string;
  /** The amount to add. A negative amount subtracts. Default: 1. */
  readonly by?: number;
  /** A subtraction whose result would be lower throws `out_of_range`, and changes nothing. Default: no bound. */
  readonly min?: number;
  /** An addition whose result would be higher throws `out_of_range`, and changes nothing. Default: no bound. */
  readonly max?: number;
  /** Sets the key's TTL unless it has one. Later increments do not extend it, so it makes a fixed window. Default: no TTL. */
  readonly ttlMs?: number | undefined;
}

/** Omits a bound that means "unlimited", because JSON has no infinity. */
export function withFiniteBounds<Fields extends object>(increment: Fields): Fields {
  const { min, max } = asRecord(increment);
  return {
    ...increment,
    ...(min === -Infinity && { min: undefined }),
    ...(max === Infinity && { max: undefined }),
  };
}
