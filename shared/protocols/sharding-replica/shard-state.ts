/** @module Reads what a shard's primary or replica holds now: the marks of its slots, and its latest changes. */
import type { RedisCallOptions, RedisPort } from "../../redis/port.ts";
import { integer, list, text } from "../../redis/reply.ts";
import { defineScript } from "../../redis/script.ts";
import type { ShardKeys } from "./keys.ts";
import stateSource from "./read-shard-state.lua";
import { type Mark, parseMark } from "./slot-marks.ts";

/** One database of a shard, and the names of its keys. */
export interface ShardStore {
  readonly redis: RedisPort;
  readonly keys: ShardKeys;
}

export interface ShardState {
  /** The marks by slot. */
  readonly marks: ReadonlyMap<number, Mark>;
  /** The last sequence number of each stripe, or 0 for one without writes. */
  readonly sequences: readonly number[];
}

export function readShardState(
  { redis, keys }: ShardStore,
  options?: RedisCallOptions,
): Promise<ShardState> {
  return runState(redis, keys.stripes(), [], options);
}

/**
 * Whether a database lacks the current data of a slot that its shard has owned since the epoch `since`, because it is
 * empty, has been replaced, or was restored from an older backup.
 */
export function hasLost(
  { marks }: ShardState,
  { slot, since }: { readonly slot: number; readonly since: number },
): boolean {
  const mark = marks.get(slot);
  return mark === undefined || mark.epoch < since;
}

const runState = defineScript<readonly string[], [], ShardState>(stateSource, (reply) => {
  const marks = new Map<number, Mark>();
  const sequences: number[] = [];
  for (const fields of list(reply).map(list)) {
    let last = 0;
    for (let at = 0; at < fields.length; at += 2) {
      if (fields[at] === "last") {
        last = integer(fields[at + 1]);
        continue;
      }
      const mark = parseMark(text(fields[at + 1]));
      if (mark !== null) marks.set(integer(fields[at]), mark);
    }
    sequences.push(last);
  }
  return { marks, sequences };
});
