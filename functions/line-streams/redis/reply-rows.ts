import { assert } from "../../../shared/kernel/assert.ts";
import type { RedisReply } from "../../../shared/redis/port.ts";

/** Splits a flat reply into rows of `width` values. */
export function toRows(flat: readonly RedisReply[], width: number): readonly RedisReply[][] {
  assert(flat.length % width === 0, "a flat reply has whole rows");
  return Array.from({ length: flat.length / width }, (_, row) =>
    flat.slice(row * width, (row + 1) * width),
  );
}
