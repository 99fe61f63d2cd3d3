/**
 * @module
 * Models expiring values in a recorded history, so that the checkers need no notion of time. An expiry is equivalent to
 * the store deleting the value once. Each write with a TTL therefore adds one operation to the history: a conditional
 * deletion of exactly that value, with an unknown outcome. Such a deletion cannot explain a value that disappears too
 * early or that reappears.
 */
import type { Operation } from "./history.ts";
import type { KeyValueCall, KeyValueResult } from "./register-model.ts";

type KeyOperation = Operation<KeyValueCall, KeyValueResult>;

/**
 * Adds a deletion for each expiring write. `skewMs` is the maximum clock skew between the stores, in the history's
 * time unit.
 */
export function withExpiries(
  operations: readonly KeyOperation[],
  skewMs: number,
): readonly KeyOperation[] {
  return operations.flatMap((operation) => {
    const { key, call, startedAt } = operation;
    if (call.kind !== "write" || call.ttlMs === undefined) return [operation];
    const deletion: KeyOperation = {
      client: "expiry",
      key,
      call: { kind: "delete", only: { kind: "value", value: call.value } },
      startedAt: startedAt + call.ttlMs - skewMs,
      ended: null,
    };
    return [operation, deletion];
  });
}

/** Finds a call that observed a value which had expired before the call began. Returns the write and that call. */
export function findReadAfterExpiry(
  operations: readonly KeyOperation[],
  skewMs: number,
): readonly [write: KeyOperation, shown: KeyOperation] | null {
  for (const write of operations) {
    const { call, ended } = write;
    if (call.kind !== "write" || call.ttlMs === undefined || ended?.answer.kind !== "done")
      continue;
    const { version } = ended.answer;
    const expiredAt = ended.at + call.ttlMs + skewMs;
    const lateRead = operations.find((other) => {
      const answer = other.ended?.answer;
      if (other.key !== write.key || other.startedAt <= expiredAt) return false;
      const record = answer?.kind === "done" ? null : answer?.record;
      if (record?.value !== undefined) return record.value === call.value;
      return record?.version !== undefined && record.version === version;
    });
    if (lateRead !== undefined) return [write, lateRead];
  }
  return null;
}
