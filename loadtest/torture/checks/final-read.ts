/** @module Reduces a checked history to what is needed to check one final read of the key at the end of the run. */
import type { KeyHistory, KeyOperation } from "./check-key.ts";

/** Returns the reduced history. `last` is the read that ended the full history. */
export function reduceHistory(history: KeyHistory, last: KeyOperation): KeyHistory {
  const { operations, denied, settledAt, isPlain } = history;
  const shown = last.ended?.answer.kind === "found" ? last.ended.answer.record : null;
  const write = operations.find(
    ({ call }) => call.kind === "write" && shown !== null && call.value === shown.value,
  );
  const seen = new Set(
    operations.flatMap(({ ended }) =>
      ended?.answer.kind === "found" ? [ended.answer.record?.value] : [],
    ),
  );
  const latestAcknowledged = operations.reduce(
    (latest, { call, startedAt, ended }) =>
      call.kind !== "read" && ended?.answer.kind === "done" ? Math.max(latest, startedAt) : latest,
    Number.NEGATIVE_INFINITY,
  );
  const mayStillAppear = ({ call, ended }: KeyOperation) => {
    if (ended !== null || call.kind === "read") return false;
    if (call.kind === "delete") return true;
    return !seen.has(call.value) && (settledAt.get(call.value) ?? Infinity) >= latestAcknowledged;
  };
  return {
    isPlain,
    denied,
    sessionReads: [],
    settledAt: new Map(),
    operations: [
      ...(write === undefined ? [] : [asAcknowledged(write, last)]),
      last,
      ...operations.filter(mayStillAppear),
    ],
  };
}

/** Turns the write whose value was read last into an acknowledged, unconditional write. */
function asAcknowledged(write: KeyOperation, last: KeyOperation): KeyOperation {
  const { call } = write;
  if (call.kind !== "write") return write;
  const at = write.ended?.at ?? last.ended?.at ?? last.startedAt;
  return {
    ...write,
    call: { kind: "write", value: call.value, ttlMs: call.ttlMs },
    ended: { at, answer: { kind: "done" } },
  };
}
