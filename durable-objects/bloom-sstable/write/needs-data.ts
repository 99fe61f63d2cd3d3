/**
 * @module
 * Recognizes the writes that an empty store rejects. They must not register it, or a late job's failed check would list an
 * erased store again.
 */
import { isConditionMet } from "../../../shared/protocols/records/write-conditions.ts";
import type { Precondition } from "../../../shared/protocols/records/write-types.ts";
import type {
  Increment,
  RecordChanges,
  StoreBatch,
  StoreIncrement,
  StoreWrite,
} from "../write-types.ts";
import { applyIncrement } from "./increment.ts";

export function needsData(
  write: StoreWrite | StoreIncrement | StoreBatch | RecordChanges,
): boolean {
  if ("add" in write) return write.add.length === 0;
  if ("operations" in write) {
    const { operations, increments = [], checks = [] } = write;
    return [...operations, ...checks].some(needsKey) || increments.some(needsCounter);
  }
  if ("by" in write) return needsKey(write) || needsCounter(write);
  return needsKey(write);
}

const needsKey = ({ condition }: { readonly condition?: Precondition }) =>
  condition !== undefined && !isConditionMet(condition, null);

const needsCounter = (increment: Increment) => "reason" in applyIncrement(null, increment, 0);
