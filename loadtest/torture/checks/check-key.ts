/**
 * @module
 * Checks the history of one key against a pattern's guarantees:
 *
 * 1. Linearizability: a single order of all calls explains every response, and that order respects real time.
 * 2. A version belongs to one write: every client that sees the version sees the same value.
 * 3. Session reads guarantee read-your-writes and monotonic reads: a client never sees an older value than before.
 * 4. A write that returned `outcome: not_applied` has no effect.
 * 5. A write that returned `outcome: unknown` may still take effect, but not after a later write has been acknowledged.
 *    The general checkers would allow it at any time, so this is checked here.
 * 6. A value with a TTL is readable until it expires, and never afterwards.
 *
 * The result `undecided` means that the search for an order reached its step limit. It does not count as a pass.
 */
import { findReadAfterExpiry, withExpiries } from "../../../shared/histories/expiry.ts";
import type { Operation } from "../../../shared/histories/history.ts";
import { checkLinearizable } from "../../../shared/histories/linearizability.ts";
import { checkRegister, type RegisterOperation } from "../../../shared/histories/register-check.ts";
import {
  type KeyValueCall,
  type KeyValueResult,
  type ReportedRecord,
  registerModel,
} from "../../../shared/histories/register-model.ts";

export type KeyOperation = Operation<KeyValueCall, KeyValueResult>;

export interface KeyHistory {
  readonly operations: readonly KeyOperation[];
  /** Session reads, which occur only on plain keys. They are not included in `operations`. */
  readonly sessionReads: readonly KeyOperation[];
  /** Writes that returned `not_applied`, keyed by value. They are not included in `operations`. */
  readonly denied: ReadonlyMap<string, KeyOperation>;
  /** The time at which a write's unknown outcome became final, keyed by the written value. */
  readonly settledAt: ReadonlyMap<string, number>;
  /**
   * Whether the history has only reads and unconditional writes, so that it can be checked efficiently at any length.
   */
  readonly isPlain: boolean;
}

export interface Violation {
  readonly key: string;
  /** The few calls that show the violation, in the order in which they began. */
  readonly operations: readonly KeyOperation[];
  readonly reason: string;
}

export interface KeyViolation extends Violation {
  readonly kind: "violation";
  /** Every call on the key. */
  readonly history: readonly KeyOperation[];
}

export type KeyCheckResult =
  { readonly kind: "right" } | { readonly kind: "undecided" } | KeyViolation;

/** Step limit of the linearizability search for one key, about a second of work. */
const STEPS_MAX = 1_000_000;
/** All nodes and clients share one clock, so this tolerance only covers rounding. */
const CLOCK_TOLERANCE_MS = 10;

export function checkKey(history: KeyHistory): KeyCheckResult {
  const { operations, sessionReads, denied, settledAt, isPlain } = history;
  const all = [...operations, ...sessionReads];
  const found =
    findReadOfUnappliedWrite(all, denied) ??
    findVersionConflict(all) ??
    findLateWrite(operations, settledAt) ??
    findNonMonotonicRead(operations, sessionReads) ??
    findExpiredRead(operations);
  if (found !== null) return { kind: "violation", ...found, history: operations };
  const withExpiryEvents = withExpiries(operations, CLOCK_TOLERANCE_MS);
  const result = isPlain
    ? checkRegister(operations.map(toRegisterOperation))
    : checkLinearizable(registerModel, withExpiryEvents, { stepsMax: STEPS_MAX });
  if (result.kind === "linearizable") return { kind: "right" };
  if (result.kind === "undecided") return { kind: "undecided" };
  const { key, reason } = result;
  const shown = new Set(result.operations.map(getOperationId));
  return {
    kind: "violation",
    key,
    reason,
    history: withExpiryEvents,
    operations: withExpiryEvents.filter((one) => shown.has(getOperationId(one))),
  };
}

const getOperationId = ({ client, startedAt }: Pick<KeyOperation, "client" | "startedAt">) =>
  `${client} ${startedAt}`;

function toRegisterOperation({ call, ended, ...operation }: KeyOperation): RegisterOperation {
  return {
    ...operation,
    call: call.kind === "write" ? { kind: "write", value: call.value } : { kind: "read" },
    ended:
      ended === null ? null : { at: ended.at, answer: getReadRecord(ended.answer)?.value ?? null },
  };
}

function getReadRecord(answer: KeyValueResult): ReportedRecord | null {
  return answer.kind === "found" ? answer.record : null;
}

/** Returns the value and version that an operation wrote or read, if its response has both. */
function getVersionedValue({ call, ended }: KeyOperation): ReportedRecord | null {
  if (ended === null) return null;
  const { answer } = ended;
  if (answer.kind !== "done") return getReadRecord(answer);
  return call.kind === "write" && answer.version !== undefined
    ? { value: call.value, version: answer.version }
    : null;
}

function findReadOfUnappliedWrite(
  operations: readonly KeyOperation[],
  denied: KeyHistory["denied"],
): Violation | null {
  if (denied.size === 0) return null;
  for (const read of operations) {
    const value = read.ended === null ? undefined : getReadRecord(read.ended.answer)?.value;
    const write = value === undefined ? undefined : denied.get(value);
    if (write === undefined) continue;
    const reason = `"${value}" was read, although its write had returned outcome not_applied`;
    return { key: read.key, operations: [write, read], reason };
  }
  return null;
}

/** Finds a client that read a value that was never written, or an older value than it had seen before. */
function findNonMonotonicRead(
  operations: readonly KeyOperation[],
  sessionReads: readonly KeyOperation[],
): Violation | null {
  if (sessionReads.length === 0) return null;
  const writes = new Map<string, KeyOperation>();
  for (const one of operations) if (one.call.kind === "write") writes.set(one.call.value, one);
  const findWrite = (value: string | null) => (value === null ? undefined : writes.get(value));
  const seenValues = new Map<
    string,
    { readonly operation: KeyOperation; readonly value: string }
  >();
  const inOrder = [...operations, ...sessionReads].toSorted((a, b) => a.startedAt - b.startedAt);
  for (const operation of inOrder) {
    const { client, key, call, ended } = operation;
    if (ended === null) continue;
    const value = call.kind === "write" ? call.value : (getReadRecord(ended.answer)?.value ?? null);
    const before = seenValues.get(client);
    const [older, newer] = [findWrite(value), findWrite(before?.value ?? null)];
    if (value !== null && older === undefined) {
      return {
        key,
        operations: [operation],
        reason: `${client} read "${value}", which no client had written`,
      };
    }
    const isOlder =
      value === null || (older?.ended?.at ?? Infinity) < (newer?.startedAt ?? -Infinity);
    if (before !== undefined && isOlder) {
      const shown = [older, newer, before.operation, operation].filter((one) => one !== undefined);
      const reason = `${client} had seen "${before.value}" and then read ${value === null ? "nothing" : `the older value "${value}"`}`;
      return { key, operations: [...new Set(shown)], reason };
    }
    if (value !== null) seenValues.set(client, { operation, value });
  }
  return null;
}

function findVersionConflict(operations: readonly KeyOperation[]): Violation | null {
  const firstReports = new Map<
    string,
    { readonly operation: KeyOperation; readonly other: string }
  >();
  for (const operation of operations) {
    const { value, version } = getVersionedValue(operation) ?? {};
    if (value === undefined || version === undefined) continue;
    for (const [name, other, reason] of [
      [`version ${version}`, value, `version "${version}" was reported for two different values`],
      [
        `value ${value}`,
        version,
        `the write of "${value}" was reported with two different versions`,
      ],
    ] as const) {
      const firstReport = firstReports.get(name);
      if (firstReport === undefined) firstReports.set(name, { operation, other });
      else if (firstReport.other !== other) {
        return { key: operation.key, operations: [firstReport.operation, operation], reason };
      }
    }
  }
  return null;
}

function findExpiredRead(operations: readonly KeyOperation[]): Violation | null {
  const found = findReadAfterExpiry(operations, CLOCK_TOLERANCE_MS);
  if (found === null) return null;
  const [{ key }] = found;
  return { key, operations: found, reason: "a value was still there after it had expired" };
}

function findLateWrite(
  operations: readonly KeyOperation[],
  settledAt: KeyHistory["settledAt"],
): Violation | null {
  if (settledAt.size === 0) return null;
  for (const read of operations) {
    const value = read.ended === null ? undefined : getReadRecord(read.ended.answer)?.value;
    const settled = value === undefined ? undefined : settledAt.get(value);
    if (settled === undefined) continue;
    const laterWrite = operations.find(
      ({ call, startedAt, ended }) =>
        call.kind !== "read" &&
        startedAt > settled &&
        ended?.answer.kind === "done" &&
        ended.at < read.startedAt,
    );
    const write = operations.find(({ call }) => call.kind === "write" && call.value === value);
    if (laterWrite === undefined || write === undefined) continue;
    return {
      key: read.key,
      operations: [write, laterWrite, read],
      reason: `"${value}" was read after a later write had been acknowledged. Its own write had returned outcome unknown, so it must not take effect that late`,
    };
  }
  return null;
}

/**
 * Reduces a checked history to the operations needed to check one final read of the key at the end of the run. `finalRead`
 * is the read that ended the full history.
 */
export function reduceHistory(history: KeyHistory, finalRead: KeyOperation): KeyHistory {
  const { operations, denied, settledAt, isPlain } = history;
  const shown = finalRead.ended?.answer.kind === "found" ? finalRead.ended.answer.record : null;
  const write = operations.find(
    ({ call }) => call.kind === "write" && shown !== null && call.value === shown.value,
  );
  const seenValues = new Set(
    operations.flatMap(({ ended }) =>
      ended?.answer.kind === "found" ? [ended.answer.record?.value] : [],
    ),
  );
  const latestAcknowledged = operations.reduce(
    (latest, { call, startedAt, ended }) =>
      call.kind !== "read" && ended?.answer.kind === "done" ? Math.max(latest, startedAt) : latest,
    Number.NEGATIVE_INFINITY,
  );
  const mayStillTakeEffect = ({ call, ended }: KeyOperation) => {
    if (ended !== null || call.kind === "read") return false;
    if (call.kind === "delete") return true;
    return (
      !seenValues.has(call.value) && (settledAt.get(call.value) ?? Infinity) >= latestAcknowledged
    );
  };
  return {
    isPlain,
    denied,
    sessionReads: [],
    settledAt: new Map(),
    operations: [
      ...(write === undefined ? [] : [asAcknowledged(write, finalRead)]),
      finalRead,
      ...operations.filter(mayStillTakeEffect),
    ],
  };
}

/** Turns the write whose value was read last into an acknowledged, unconditional write. */
function asAcknowledged(write: KeyOperation, finalRead: KeyOperation): KeyOperation {
  const { call } = write;
  if (call.kind !== "write") return write;
  const at = write.ended?.at ?? finalRead.ended?.at ?? finalRead.startedAt;
  return {
    ...write,
    call: { kind: "write", value: call.value, ttlMs: call.ttlMs },
    ended: { at, answer: { kind: "done" } },
  };
}
