/**
 * @module
 * Reads several keys with one request to each node. Each key is evaluated independently, as in `read.ts`, and its value
 * is as fresh as that of a single read. Values that have expired are then deleted together. If the nodes return
 * different records for a key, that key is read again separately.
 *
 * In the code, `names` are the keys to read. A node's reply of kind `holds` contains the records that it stores. An
 * evaluation of kind `provisional` is usable, but one more reply may improve it.
 */
import { deleteExpired, hasExpired, remainingTtlMs } from "./expiry.ts";
import { evaluateReads, type ReadDecision } from "./query-record.ts";
import { queryAnyVoter, queryUntilQuorum } from "./query-until-quorum.ts";
import { type Evaluation, MAJORITY, type Quorum, type VoterReply } from "./query-voters.ts";
import { type ReadRecord, read } from "./read.ts";
import { versionOf } from "./record.ts";
import { NoAgreement, type RoundFailure, toRoundFailure } from "./round-failure.ts";
import type {
  AcceptedRecord,
  ExpiredValue,
  NodeTime,
  ReadManyResult,
  ReadValue,
  Voter,
} from "./voter.ts";

export interface FoundValue extends ReadValue {
  /** Null if the value never expires. */
  readonly expiresInMs: number | null;
}

export interface ReadManyOutcome {
  /** The value of each key, or null if it has none. Keys on which the nodes did not agree in time are omitted. */
  readonly values: ReadonlyMap<string, FoundValue | null>;
  /** For each key, the voters that have missed its record (`QuorumRead.differing`). */
  readonly differing: ReadonlyMap<string, readonly Voter[]>;
  /** Why keys were omitted, or null if none were. */
  readonly failure: NoAgreement | null;
}

export interface ReadManyQuery {
  readonly names: readonly string[];
  /** Once the values total this many bytes, the rest are omitted. */
  readonly valueBytes: number;
}

type HeldValue = { readonly kind: "holds" } & NodeTime & AcceptedRecord<ReadValue | null>;
type Decisions = readonly ReadDecision<HeldValue>[];
type QuorumOutcome<Decision> = { readonly kind: "answered"; readonly decision: Decision };

/**
 * Reads several keys linearizably.
 * @throws NoAgreement if the nodes agree on none of the keys
 */
export async function readMany(
  quorum: Quorum,
  { names, valueBytes }: ReadManyQuery,
): Promise<ReadManyOutcome> {
  const values = new Map<string, FoundValue | null>();
  const differing = new Map<string, readonly Voter[]>();
  if (names.length === 0) return { values, differing, failure: null };
  const decisions = await queryUntilQuorum<ReadManyResult, Decisions>(quorum, {
    first: MAJORITY,
    send: (voter) => voter.readMany(names, valueBytes),
    evaluate: (replies) => evaluateAll(quorum, names, replies),
  });
  const expired: ExpiredValue[] = [];
  for (const [index, name] of names.entries()) {
    const decision = decisions[index];
    if (decision?.kind !== "same") continue;
    const { record, nowMs, epoch, ballot } = decision.found;
    if (hasExpired(record?.version ?? null, nowMs)) expired.push({ name, epoch, ballot });
    else values.set(name, toFoundValue(record, nowMs));
    if (decision.differing.length > 0) differing.set(name, decision.differing);
  }
  const promised = await deleteExpired(quorum, expired);
  for (const [index, { name }] of expired.entries())
    if (promised[index] === null) values.set(name, null);
  const failure = await readRemaining(quorum, { names, valueBytes }, values);
  return { values, differing, failure };
}

function evaluateAll(
  { voters, attempts }: Quorum,
  names: readonly string[],
  replies: readonly VoterReply<ReadManyResult>[],
): Evaluation<QuorumOutcome<Decisions> | RoundFailure> | null {
  const nowMs = attempts.clock();
  const evaluations = names.flatMap((_, index) => {
    const nameReplies = replies.map((reply) => ({
      ...reply,
      result: resultAt(reply.result, index),
    }));
    const evaluation = evaluateReads<HeldValue>(nameReplies, voters.length, nowMs);
    return evaluation === null ? [] : [evaluation];
  });
  if (evaluations.length < names.length) return null;
  const decision = evaluations.map((evaluation) => evaluation.decision);
  if (decision.every(({ kind }) => kind === "round-failed")) {
    return { kind: "final", decision: toRoundFailure(replies) };
  }
  const isFinal = evaluations.every(({ kind }) => kind === "final");
  return { kind: isFinal ? "final" : "provisional", decision: { kind: "answered", decision } };
}

function resultAt(result: ReadManyResult | null, index: number) {
  if (result?.kind !== "holds") return result;
  const { kind, nowMs, records } = result;
  const held = records[index];
  return held === undefined ? null : { kind, nowMs, ...held };
}

function toFoundValue(record: ReadValue | null, nowMs: number | null): FoundValue | null {
  return record === null ? null : { ...record, expiresInMs: remainingTtlMs(record.version, nowMs) };
}

/** Fraction of the remaining time that is reserved for the response when keys are read one by one. */
const RESERVED_FRACTION = 1 / 4;

/** Reads the keys that have no result yet, one by one. Stops at the first failure, and returns it. */
async function readRemaining(
  quorum: Quorum,
  { names, valueBytes }: ReadManyQuery,
  values: Map<string, FoundValue | null>,
): Promise<NoAgreement | null> {
  let bytes = [...values.values()].reduce((sum, value) => sum + sizeOf(value), 0);
  const { deadline } = quorum.attempts;
  const reservedMs = deadline.remainingMs() * RESERVED_FRACTION;
  for (const name of names) {
    if (values.has(name)) continue;
    if (values.size > 0 && deadline.remainingMs() < reservedMs) {
      return new NoAgreement("deadline", "not_applied");
    }
    try {
      const value = extractValue(await read(quorum, name), bytes < valueBytes);
      bytes += sizeOf(value);
      values.set(name, value);
    } catch (error) {
      if (!(error instanceof NoAgreement) || values.size === 0) throw error;
      return error;
    }
  }
  return null;
}

const sizeOf = (value: FoundValue | null) => value?.valueBase64?.length ?? 0;

function extractValue(
  { record, expiresInMs }: ReadRecord,
  includesValue: boolean,
): FoundValue | null {
  const version = versionOf(record);
  if (record.content === null || version === null) return null;
  const { contentType, valueBase64 } = record.content;
  return { version, contentType, valueBase64: includesValue ? valueBase64 : null, expiresInMs };
}

/** Like `readAny`, for several keys: returns what the first responding node holds. */
export async function readManyAny(
  quorum: Quorum,
  { names, valueBytes }: ReadManyQuery,
): Promise<ReadManyOutcome["values"]> {
  const { records, nowMs } = await queryAnyVoter(quorum, (voter) =>
    voter.readMany(names, valueBytes),
  );
  return new Map(
    names.map((name, index) => {
      const record = records[index]?.record ?? null;
      const isExpired = hasExpired(record?.version ?? null, nowMs);
      return [name, isExpired ? null : toFoundValue(record, nowMs)];
    }),
  );
}

/**
 * Returns the size of each key's largest value on a majority, or Infinity if the value was omitted. The nodes need not
 * agree, so no key is read separately.
 * @throws NoAgreement
 */
export function measureValues(
  quorum: Quorum,
  { names, valueBytes }: ReadManyQuery,
): Promise<number[]> {
  const size = (value?: ReadValue | null) =>
    value ? (value.valueBase64?.length ?? Number.POSITIVE_INFINITY) : 0;
  return queryUntilQuorum<ReadManyResult, number[]>(quorum, {
    first: MAJORITY,
    send: (voter) => voter.readMany(names, valueBytes),
    evaluate(replies) {
      const held = replies.flatMap(({ result }) => (result?.kind === "holds" ? [result] : []));
      if (replies.length - held.length >= MAJORITY)
        return { kind: "final", decision: toRoundFailure(replies) };
      if (held.length < MAJORITY) return null;
      const decision = names.map((_, at) =>
        Math.max(...held.map(({ records }) => size(records[at]?.record))),
      );
      return { kind: "final", decision: { kind: "answered", decision } };
    },
  });
}
