/**
 * @module
 * Accepts or rejects each write of a group: replays, conditions, fencing tokens, increments, and the limits on messages and
 * timers. An accepted write is staged, where the group's later writes see it.
 */
import { CALLER_RESULT_TTL_MS } from "../../../shared/kernel/idempotency.ts";
import {
  conditionSuffix,
  evaluateWrite,
  fenceEntries,
  isReplay,
  type KnownOp,
  knownOp,
} from "../../../shared/protocols/records/write-conditions.ts";
import type { RecordWritten } from "../../../shared/protocols/records/write-types.ts";
import { Corrupt } from "../corruption.ts";
import type { Expiry } from "../expiry.ts";
import { LaneQuota } from "../outbox/lanes.ts";
import type { StoreRows } from "../rows/store-rows.ts";
import type { KeyLookup, StoreState } from "../store-state.ts";
import { isLive, type StoreEntry } from "../table/entry.ts";
import {
  encodeBatchFailure,
  encodeCounter,
  encodeCounters,
  encodeIncrementFailure,
} from "../write-results.ts";
import type { BatchOperation, StoreBatch, StoreIncrement, StoreWrite } from "../write-types.ts";
import { applyIncrement, COUNTER_PLACEHOLDER } from "./increment.ts";
import type { CommitResult, RecordedResults } from "./recorded-results.ts";
import type { StagedGroup } from "./staged-group.ts";

export type PendingWrite =
  | {
      readonly kind: "write";
      readonly write: StoreWrite | StoreIncrement;
      readonly lookup: KeyLookup;
    }
  | {
      readonly kind: "batch";
      readonly batch: StoreBatch;
      readonly lookup: ReadonlyMap<string, KeyLookup>;
    };

type PendingBatch = Extract<PendingWrite, { readonly kind: "batch" }>;
type NewCounter = BatchOperation & { readonly value: number };

export interface EvaluatorDeps {
  readonly state: StoreState;
  readonly rows: StoreRows;
  readonly expiry: Expiry;
  readonly results: RecordedResults;
}

export class Evaluator {
  readonly #state: StoreState;
  readonly #rows: StoreRows;
  readonly #expiry: Expiry;
  readonly #results: RecordedResults;

  constructor(deps: EvaluatorDeps) {
    this.#state = deps.state;
    this.#rows = deps.rows;
    this.#expiry = deps.expiry;
    this.#results = deps.results;
  }

  evaluate(pending: PendingWrite, staged: StagedGroup, nowMs: number): CommitResult {
    return this.#results.withRetention(
      pending.kind === "write"
        ? this.#evaluateWrite(pending, staged, nowMs)
        : this.#evaluateBatch(pending, staged, nowMs),
    );
  }

  #evaluateWrite(
    { write, lookup }: Extract<PendingWrite, { readonly kind: "write" }>,
    staged: StagedGroup,
    nowMs: number,
  ): CommitResult {
    const { key, op } = write;
    const stagedOp = staged.findOp((other) => isReplay(other, op));
    const recordedOp = stagedOp ?? this.#results.findWriteResult(write, nowMs);
    if (recordedOp instanceof Corrupt) return recordedOp;
    const keyState = this.#currentEntry(key, lookup, staged);
    if (keyState === null) return { kind: "retry" };
    const version = liveVersion(keyState.entry, staged.nowMs);
    const isFenced = write.condition.fence !== undefined;
    const fences = isFenced ? this.#currentFences(key, staged, nowMs) : [];
    if (fences instanceof Corrupt) return fences;
    const ops = recordedOp === null ? fences : [recordedOp, ...fences];
    const decision = evaluateWrite({ version, ops }, write, nowMs);
    if (decision.kind === "answered") return decision.written;
    if (decision.kind === "expired") return decision;
    if (this.#results.cache.isFull()) return { kind: "too_many_ops" };
    if (decision.kind === "refused") {
      if (version === null) this.#expiry.recordExpiry(keyState.entry);
      return staged.reject(write, version);
    }
    const rejection = staged.timers.rejection([
      "by" in write ? { key, content: COUNTER_PLACEHOLDER } : write,
    ]);
    if (rejection !== null) return rejection;
    staged.replaced.set(key, lookup.entry);
    const written =
      "by" in write
        ? this.#stageIncrement(write, keyState.entry, staged)
        : stageWrite(write, version, staged);
    if (isFenced && written.kind !== "refused") staged.fences.set(key, fenceEntries(decision.ops));
    return written;
  }

  #stageIncrement(
    write: StoreIncrement,
    entry: StoreEntry | null,
    staged: StagedGroup,
  ): RecordWritten {
    const current = this.#expiry.existing(entry, staged.nowMs)?.content ?? null;
    const result = applyIncrement(current, write, staged.nowMs);
    if ("reason" in result) return staged.reject(write, encodeIncrementFailure(result.reason));
    const version = encodeCounter(result.value);
    const isCreated = current === null;
    staged.add([{ key: write.key, content: result.content }]);
    const appliedOp = knownOp(write, isCreated ? "created" : "updated", version);
    if (write.isLasting) staged.batches.push(lasting(appliedOp, write));
    else staged.ops.push(appliedOp);
    return { kind: "written", version, isCreated, isReplayed: false };
  }

  #evaluateBatch(pending: PendingBatch, staged: StagedGroup, nowMs: number): CommitResult {
    const { batch } = pending;
    const { op } = batch;
    const isSame = ({ id, effect, nonce }: KnownOp) =>
      id === op.id &&
      (effect !== "refused" || conditionSuffix(nonce) === conditionSuffix(op.nonce));
    const recordedOp = staged.findOp(isSame) ?? this.#results.findLastingResult(op, nowMs);
    if (recordedOp instanceof Corrupt) return recordedOp;
    const unconditional = { ...batch, condition: { kind: "none" } } as const;
    const decision = evaluateWrite(
      { version: null, ops: recordedOp ? [recordedOp] : [] },
      unconditional,
      nowMs,
    );
    if (decision.kind === "answered") return decision.written;
    if (decision.kind === "expired") return decision;
    if (this.#results.cache.isFull()) return { kind: "too_many_ops" };
    const fencesByKey = this.#evaluateConditions(pending, staged, nowMs);
    if (!(fencesByKey instanceof Map)) return fencesByKey;
    const counters = this.#evaluateIncrements(pending, staged);
    if (!Array.isArray(counters)) return counters;
    const operations =
      counters.length === 0 ? batch.operations : [...batch.operations, ...counters];
    const rejection = staged.timers.rejection(operations);
    if (rejection !== null) return rejection;
    if (batch.messages !== undefined) {
      staged.outboxQuota ??= new LaneQuota(this.#rows.outbox);
      const topic = staged.outboxQuota.reserve(batch.messages);
      if (topic !== null) return { kind: "outbox_full", topic };
      staged.messages.push(...batch.messages);
    }
    for (const [key, fences] of fencesByKey) staged.fences.set(key, fences);
    const version = staged.add(operations);
    const result = counters.length > 0 && { counters: encodeCounters(counters) };
    const appliedOp = { ...knownOp(unconditional, "updated", version), ...result };
    if (op.body === "" || batch.isBrief) staged.ops.push(appliedOp);
    else staged.batches.push(lasting(appliedOp, batch));
    return { kind: "written", version, isCreated: false, isReplayed: false, ...result };
  }

  /** Returns the fencing tokens to save for each key if all conditions hold, and otherwise the batch's result. */
  #evaluateConditions(
    { batch, lookup }: PendingBatch,
    staged: StagedGroup,
    nowMs: number,
  ): Map<string, readonly KnownOp[]> | CommitResult {
    const { operations, increments = [], checks = [], op, expiresAtMs } = batch;
    const fencesByKey = new Map<string, readonly KnownOp[]>();
    for (const [index, { key, condition }] of [...operations, ...increments, ...checks].entries()) {
      if (condition === undefined) continue;
      const keyState =
        condition.kind === "none"
          ? { entry: null }
          : this.#currentEntry(key, lookup.get(key), staged);
      if (keyState === null) return { kind: "retry" };
      const ops = condition.fence === undefined ? [] : this.#currentFences(key, staged, nowMs);
      if (ops instanceof Corrupt) return ops;
      const write = { op, condition, expiresAtMs };
      const version = liveVersion(keyState.entry, staged.nowMs);
      const decision = evaluateWrite({ version, ops }, write, nowMs);
      if (decision.kind === "answered") return decision.written;
      if (decision.kind === "expired") return decision;
      if (version === null) this.#expiry.recordExpiry(keyState.entry);
      if (decision.kind === "refused") {
        return staged.reject(batch, encodeBatchFailure({ reason: "precondition_failed", index }));
      }
      if (condition.fence !== undefined) fencesByKey.set(key, fenceEntries(decision.ops));
    }
    return fencesByKey;
  }

  /** Returns the counters to write if all increments succeed, and otherwise the batch's result. */
  #evaluateIncrements(
    { batch, lookup }: PendingBatch,
    staged: StagedGroup,
  ): NewCounter[] | CommitResult {
    const counters: NewCounter[] = [];
    for (const [index, { key, ...increment }] of (batch.increments ?? []).entries()) {
      const keyState = this.#currentEntry(key, lookup.get(key), staged);
      if (keyState === null) return { kind: "retry" };
      const current = this.#expiry.existing(keyState.entry, staged.nowMs)?.content ?? null;
      const result = applyIncrement(current, increment, staged.nowMs);
      if ("reason" in result) return staged.reject(batch, encodeBatchFailure({ ...result, index }));
      counters.push({ key, ...result });
    }
    return counters;
  }

  /**
   * Returns a key's entry, including the effects of earlier writes in the group, or null if the key must be looked up
   * again.
   */
  #currentEntry(
    key: string,
    lookup: KeyLookup | undefined,
    staged: StagedGroup,
  ): Pick<KeyLookup, "entry"> | null {
    const entry = staged.latest.get(key);
    if (entry !== undefined) return { entry };
    return lookup === undefined ? null : this.#state.revalidate(key, lookup);
  }

  #currentFences(key: string, staged: StagedGroup, nowMs: number): readonly KnownOp[] | Corrupt {
    return staged.fences.get(key) ?? this.#rows.fences.of(key, nowMs);
  }
}

/** Retains the result of a batch or an increment for a day. */
function lasting(op: KnownOp, { expiresAtMs }: Pick<StoreWrite, "expiresAtMs">): KnownOp {
  return { ...op, untilMs: expiresAtMs + CALLER_RESULT_TTL_MS };
}

/** @param version the key's version before the write, or null if the key does not exist */
function stageWrite(write: StoreWrite, version: string | null, staged: StagedGroup): RecordWritten {
  const { key, content } = write;
  const written = staged.add([{ key, content }]);
  const effect = content === null ? "deleted" : version === null ? "created" : "updated";
  staged.ops.push(knownOp(write, effect, content === null ? null : written));
  if (content === null) return { kind: "deleted", isReplayed: false };
  return { kind: "written", version: written, isCreated: version === null, isReplayed: false };
}

function liveVersion(entry: StoreEntry | null, nowMs: number): string | null {
  return entry === null || !isLive(entry, nowMs) ? null : String(entry.sequence);
}
