/**
 * @module
 * Decides whether a write may change a record, by checking replays, expiry, preconditions and fencing tokens.
 *
 * `write-conditions.lua` makes the same decision inside Redis. A test compares the two.
 *
 * Each record remembers its recent writes with their results (`KnownOp`).
 *
 * Invariants:
 *
 * 1. A replay of a remembered write changes nothing and returns the original result. A write is remembered for as long
 *    as a duplicate of it can arrive.
 * 2. A caller whose write was rejected may resend it with a different condition under the same Idempotency-Key. That is
 *    a new request, so it is evaluated again.
 * 3. A write that arrives after its expiry changes nothing. Expiry is measured by the clock of the database or Durable
 *    Object that evaluates the write.
 * 4. Of the writes whose duplicates can still arrive, a record remembers at most `OPS_MAX` applied writes and `OPS_MAX`
 *    rejected writes. Further writes fail as over capacity. The limits are separate, so rejections never use up the
 *    capacity for applied writes.
 * 5. A write that can no longer be in flight, but that its caller could still retry, is remembered for a minute, unless
 *    newer such writes need the space. As long as none has been evicted, a rejection proves that no earlier attempt was
 *    applied. Otherwise it proves that only for attempts within `remembersMs`: a write that had expired before another
 *    arrived is evicted first, so while it remains, the other does too.
 * 6. A record remembers the highest fencing token of each lock under which it was written, even after it was deleted. A
 *    write changes nothing if its token is lower than that of any of its locks. The tokens are stored among the
 *    remembered writes, so they are copied wherever the record is copied.
 * 7. Of each space, a record remembers `FENCED_LOCKS_MAX` locks by name. The highest token of the evicted ones stands
 *    for every other lock of the space. All its tokens come from one counter, so that never admits a stale holder, and
 *    rejects a current one only if a later holder of other locks has written the record meanwhile.
 */
import type { Expired } from "../../kernel/attempts.ts";
import { RESULT_MARGIN_MS } from "../../kernel/idempotency.ts";
import type { Fence, Op, Precondition, RecordWritten, Retention } from "./write-types.ts";

export const OPS_MAX = 256;

/**
 * Once a record remembers this many writes with an Idempotency-Key, it evicts the oldest of those that can no longer be
 * in flight.
 */
export const DEDUP_ENTRIES_MAX = 64;

/**
 * How long a write with an Idempotency-Key is remembered after its expiry, because its caller may retry it after
 * `Retry-After`.
 */
export const DEDUP_WINDOW_MS = 60_000;

/**
 * The version that the probe of a retry expects. No store issues it. It sorts after all others, so the quorum never
 * takes it for an outdated one.
 */
export const PROBE_VERSION = "~";

/** How many spaces can have locks that guard one record. */
export const FENCED_SPACES_MAX = 4;

/** How many locks of one space a record remembers by name. It fits all the locks of one lease. */
export const FENCED_LOCKS_MAX = 8;

/**
 * How long a deleted record retains its fencing tokens. A former lock holder is assumed not to return later than this.
 */
export const FENCE_RETENTION_MS: number = 24 * 60 * 60 * 1_000;

/** The result of a remembered write. `fenced` marks an entry that is not a write but a fencing token (`fenceMark`). */
export type Effect = "created" | "updated" | "deleted" | "refused" | "fenced";

export interface KnownOp extends Op {
  readonly untilMs: number;
  readonly effect: Effect;
  /** The record's version after the write, or null if the record did not exist afterwards. */
  readonly version: string | null;
  /** Only for a store's batch with increments: the new values of its counters. */
  readonly counters?: string | undefined;
}

export interface RecordState {
  /** Null when the record does not exist. */
  readonly version: string | null;
  readonly ops: readonly KnownOp[];
}

export interface ConditionalWrite {
  readonly op: Op;
  readonly condition: Precondition;
  readonly expiresAtMs: number;
}

type Rejected = Extract<RecordWritten, { readonly kind: "refused" }>;

export type WriteDecision =
  | { readonly kind: "answered"; readonly written: RecordWritten }
  | Expired
  /** The precondition does not hold. Save `ops` with the record, and change nothing else. */
  | { readonly kind: "refused"; readonly written: Rejected; readonly ops: readonly KnownOp[] }
  /** Apply the write. Save `ops` and the write itself (`knownOp`) with the record. */
  | { readonly kind: "accepted"; readonly ops: readonly KnownOp[] };

export function evaluateWrite(
  { version, ops }: RecordState,
  write: ConditionalWrite,
  nowMs: number,
): WriteDecision {
  const unexpired = ops.filter(({ untilMs }) => untilMs >= nowMs);
  const rememberedOp = unexpired.find((op) => isReplay(op, write.op));
  if (rememberedOp !== undefined) {
    const written = replayResult(rememberedOp, write.op);
    return {
      kind: "answered",
      written: written.kind === "refused" ? { ...written, ...retentionOf(ops, nowMs) } : written,
    };
  }
  if (nowMs > write.expiresAtMs) return { kind: "expired", storeNowMs: nowMs };
  // A probe neither evicts other writes nor joins them, because the next probe relies on the oldest. Only an empty list
  // takes it, so that a stored rejection always has an entry.
  const isProbe = write.condition.kind === "version" && write.condition.version === PROBE_VERSION;
  const evictable = evictableOps(isProbe ? [] : unexpired, nowMs);
  const live = evictable.size === 0 ? unexpired : unexpired.filter((op) => !evictable.has(op));
  const isAccepted = isConditionMet(write.condition, version);
  const inFlightOps = live.filter((op) => !isNoLongerInFlight(op, nowMs));
  const rejections = inFlightOps.filter(({ effect }) => effect === "refused").length;
  const used = isAccepted ? inFlightOps.length - rejections : rejections;
  if (used >= OPS_MAX && !isProbe) return { kind: "answered", written: { kind: "too_many_ops" } };
  const { fence } = write.condition;
  const fenceRejection = fence === undefined ? null : checkFence(fence, live);
  if (fenceRejection !== null) return { kind: "answered", written: fenceRejection };
  if (isAccepted) {
    return { kind: "accepted", ops: fence === undefined ? live : withFence(live, fence) };
  }
  const written = {
    kind: "refused",
    version,
    isReplayed: false,
    ...retentionOf(ops, nowMs),
  } as const;
  if (isProbe && live.length > 0) return { kind: "refused", written, ops: live };
  return { kind: "refused", written, ops: [...live, knownOp(write, "refused", version)] };
}

function retentionOf(ops: readonly KnownOp[], nowMs: number): Retention {
  // All writes of the last minute count, because a stored list may have lost entries to any kind of write.
  const recent = ops.filter((op) => sinceExpiryMs(op, nowMs) <= DEDUP_WINDOW_MS);
  if (recent.length < DEDUP_ENTRIES_MAX - 1) return {};
  const agesMs = recent.filter(({ body }) => body !== "").map((op) => sinceExpiryMs(op, nowMs));
  return { mayHaveForgotten: true, remembersMs: Math.max(0, ...agesMs) };
}

/** How long ago a remembered write expired. Negative if it has not expired yet. */
export function sinceExpiryMs(op: KnownOp, nowMs: number): number {
  return nowMs - (op.untilMs - retentionMs(op));
}

/** Whether this write is a replay of the remembered write, and therefore gets its result. */
export function isReplay(rememberedOp: KnownOp, { id, body, nonce }: Op): boolean {
  if (rememberedOp.id !== id) return false;
  if (rememberedOp.effect !== "refused" || rememberedOp.body !== body) return true;
  return conditionSuffix(rememberedOp.nonce) === conditionSuffix(nonce);
}

/** Returns the part of a nonce that identifies the write's condition (`Op.nonce`). */
export function conditionSuffix(nonce: string): string {
  const dot = nonce.indexOf(".");
  return dot === -1 ? "" : nonce.slice(dot);
}

/** Chooses the writes to evict: the oldest that can no longer be in flight, so that fewer than `DEDUP_ENTRIES_MAX` remain. */
function evictableOps(unexpired: readonly KnownOp[], nowMs: number): ReadonlySet<KnownOp> {
  const retryable = unexpired.filter(({ body }) => body !== "");
  const excess = Math.max(0, retryable.length - DEDUP_ENTRIES_MAX + 1);
  return new Set(retryable.filter((op) => isNoLongerInFlight(op, nowMs)).slice(0, excess));
}

/** Whether the write can no longer be in flight, so that only its caller could send it again. */
export function isNoLongerInFlight({ body, untilMs }: KnownOp, nowMs: number): boolean {
  return body !== "" && untilMs - DEDUP_WINDOW_MS + RESULT_MARGIN_MS < nowMs;
}

export function knownOp(
  { op, expiresAtMs }: ConditionalWrite,
  effect: Effect,
  version: string | null,
): KnownOp {
  return { ...op, untilMs: expiresAtMs + retentionMs(op), effect, version };
}

/** How long a write is remembered after its expiry. */
export function retentionMs({ body }: Op): number {
  return body === "" ? RESULT_MARGIN_MS : DEDUP_WINDOW_MS;
}

function checkFence(fence: Fence, live: readonly KnownOp[]): RecordWritten | null {
  const tokens = new Map(fenceEntries(live).map(({ id, version }) => [id, Number(version)]));
  const spaces = new Set([fence.lock, ...tokens.keys()].map(restOfSpace));
  if (spaces.size > FENCED_SPACES_MAX) return { kind: "too_many_fences" };
  const evicted = tokens.get(restOfSpace(fence.lock)) ?? 0;
  const highest = Math.max(...locksOf(fence).map((lock) => tokens.get(lock) ?? evicted));
  return highest > fence.number ? { kind: "stale_fence", highest } : null;
}

export function locksOf({ lock, otherLocks = [] }: Fence): readonly string[] {
  return [lock, ...otherLocks];
}

/** The name under which a record stores the highest evicted token of this lock's space. No lock has an asterisk. */
function restOfSpace(lock: string): string {
  return `${lock.slice(0, lock.indexOf("/") + 1)}*`;
}

/** The fencing tokens among the remembered writes of a record. */
export function fenceEntries(ops: readonly KnownOp[]): readonly KnownOp[] {
  return ops.filter(({ effect }) => effect === "fenced");
}

/** Returns the extra time for which a tombstone must be retained because it has fencing tokens. */
export function extraRetentionMs(ops: readonly KnownOp[]): number {
  return fenceEntries(ops).length > 0 ? FENCE_RETENTION_MS : 0;
}

/** Records the token for each of its locks, and evicts the locks of that space that were used longest ago. */
function withFence(live: readonly KnownOp[], fence: Fence): readonly KnownOp[] {
  const locks = locksOf(fence);
  const rest = restOfSpace(fence.lock);
  const marks = fenceEntries(live).filter(({ id }) => restOfSpace(id) === rest);
  const others = marks.filter(({ id }) => id !== rest && !locks.includes(id));
  const retained = others.slice(Math.max(0, others.length + locks.length - FENCED_LOCKS_MAX));
  const dropped = marks.filter((mark) => !retained.includes(mark));
  const evicted = dropped.filter(({ id }) => !locks.includes(id));
  const highestEvicted = Math.max(0, ...evicted.map(({ version }) => Number(version)));
  return [
    ...live.filter((op) => !dropped.includes(op)),
    ...(highestEvicted > 0 ? [fenceMark(rest, highestEvicted)] : []),
    ...locks.map((lock) => fenceMark(lock, fence.number)),
  ];
}

/** The form in which a record stores a fencing token. It never expires. */
function fenceMark(lock: string, number: number): KnownOp {
  const untilMs = Number.MAX_SAFE_INTEGER;
  return { id: lock, body: "", nonce: "", untilMs, effect: "fenced", version: String(number) };
}

export function isConditionMet(condition: Precondition, version: string | null): boolean {
  switch (condition.kind) {
    case "none":
      return true;
    case "exists":
      return version !== null;
    case "absent":
      return version === null;
    case "version":
      return version === condition.version;
  }
}

function replayResult({ body, nonce, effect, version, counters }: KnownOp, op: Op): RecordWritten {
  if (body !== op.body) return { kind: "mismatch" };
  const isReplayed = nonce !== op.nonce;
  if (effect === "refused") return { kind: "refused", version, isReplayed };
  if (version === null) return { kind: "deleted", isReplayed };
  const isCreated = effect === "created";
  return { kind: "written", version, isCreated, isReplayed, ...(counters && { counters }) };
}

const SEPARATOR = ",";

/**
 * Serializes the remembered writes, one after another:
 *
 *     id,body,nonce,untilMs,effect,version[,counters];
 *
 * No part contains a comma or a semicolon. `version` is empty when it is null.
 */
export function opsText(ops: readonly KnownOp[]): string {
  return ops
    .map(({ id, body, nonce, untilMs, effect, version, counters }) => {
      const text = [id, body, nonce, untilMs, effect, version ?? ""].join(SEPARATOR);
      return counters ? `${text}${SEPARATOR}${counters};` : `${text};`;
    })
    .join("");
}

export function parseOps(text: string): readonly KnownOp[] {
  return text
    .split(";")
    .slice(0, -1)
    .map((entry) => {
      const [id = "", body = "", nonce = "", untilMs, effect, version = "", counters] =
        entry.split(SEPARATOR);
      return {
        id,
        body,
        nonce,
        untilMs: Number(untilMs),
        effect: effect as Effect,
        version: version === "" ? null : version,
        ...(counters && { counters }),
      };
    });
}
