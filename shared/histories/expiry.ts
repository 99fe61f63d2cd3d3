/**
 * @module
 * Values that expire, in recorded histories of keys. The checkers need no model of time: when a value expires, the
 * store deletes it by itself, once. So the history gets one more call for each such write: a deletion of exactly this
 * value, which never got a response. It cannot explain that the value is gone too early, nor that it comes back.
 */
import type { Operation } from "./history.ts";
import type { KeyValueAnswer, KeyValueCall } from "./register-model.ts";

type KeyOperation = Operation<KeyValueCall, KeyValueAnswer>;

/** Adds the deletions. The clocks of the stores differ by at most `apartMs`, in the unit of the history. */
export function withExpiries(
  operations: readonly KeyOperation[],
  apartMs: number,
): readonly KeyOperation[] {
  return operations.flatMap((operation) => {
    const { key, call, startedAt } = operation;
    if (call.kind !== "write" || call.ttlMs === undefined) return [operation];
    const deletion: KeyOperation = {
      client: "expiry",
      key,
      call: { kind: "delete", only: { kind: "value", value: call.value } },
      startedAt: startedAt + call.ttlMs - apartMs,
      ended: null,
    };
    return [operation, deletion];
  });
}

/** Finds an answer that shows a value although it had expired before the call began. Returns its write and that call. */
export function outlived(
  operations: readonly KeyOperation[],
  apartMs: number,
): readonly [write: KeyOperation, shown: KeyOperation] | null {
  for (const write of operations) {
    const { call, ended } = write;
    if (call.kind !== "write" || call.ttlMs === undefined || ended?.answer.kind !== "done")
      continue;
    const { version } = ended.answer;
    const goneAt = ended.at + call.ttlMs + apartMs;
    const shown = operations.find((other) => {
      const answer = other.ended?.answer;
      if (other.key !== write.key || other.startedAt <= goneAt) return false;
      const record = answer?.kind === "done" ? null : answer?.record;
      if (record?.value !== undefined) return record.value === call.value;
      return record?.version !== undefined && record.version === version;
    });
    if (shown !== undefined) return [write, shown];
  }
  return null;
}
