/**
 * @module
 * Writes keys, each at the primary of its shard. All keys of one shard take one round trip.
 *
 * Invariants:
 *
 * 1. A write takes effect at most once, even if duplicates of it arrive late or at several shards: the record lists its
 *    recent writes, and that list moves with its slot.
 * 2. A shard that does not own the slot rejects the write. Then this Worker gets a new shard map and retries until the
 *    deadline, so the caller notices a moving slot only as latency.
 * 3. The outcome `unknown` is reported only after the write has expired. From then on no duplicate of it can take
 *    effect.
 */
import { attemptWrite, isCutShortByDeadline } from "../../shared/kernel/attempts.ts";
import { WRITE_EXPIRY_MARGIN_MS } from "../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type {
  Op,
  Precondition,
  RecordWritten,
} from "../../shared/protocols/records/write-types.ts";
import {
  locateSlot,
  type MappedShard,
  type ShardMap,
  stripeOf,
} from "../../shared/protocols/sharding-replica/shard-map.ts";
import type { Session } from "./consistency-token.ts";
import {
  connectPrimary,
  currentMap,
  keysOf,
  refreshMapOrFallBack,
  rerouteDelayMs,
  type ShardingContext,
  sharedSleep,
} from "./context.ts";
import { type MemberWrite, type ShardWritten, writeRecords } from "./redis/records.ts";
import { logRejection } from "./rejected-writes.ts";

export interface Writes {
  readonly writes: readonly MemberWrite[];
  readonly op: Op;
  readonly condition: Precondition;
}

export type KeyWriteResult =
  | { readonly kind: "decided"; readonly written: RecordWritten; readonly shard: string }
  /** No shard accepted writes to the slot before the deadline. */
  | { readonly kind: "moving"; readonly outcome: "not_applied" | "unknown" }
  /** The owner has lost the data of the slot. */
  | { readonly kind: "lost"; readonly outcome: "not_applied" | "unknown" }
  | { readonly kind: "failed"; readonly error: UpstreamError };

/** Returns the result of each write by its `member`. No two writes may have the same member. Takes one round trip. */
export async function writeAll(
  context: ShardingContext,
  session: Session,
  request: Writes,
): Promise<ReadonlyMap<string, KeyWriteResult>> {
  const { attempts } = context;
  const results = new Map<string, KeyWriteResult>();
  let pendingWrites = request.writes;
  let map = await currentMap(context);
  for (let round = 0; pendingWrites.length > 0; round += 1) {
    const moved: MemberWrite[] = [];
    const remainingMs = attempts.deadline.remainingMs() - WRITE_EXPIRY_MARGIN_MS;
    await Promise.all(
      groupByShard(map, pendingWrites).map(async ({ shard, writes }) => {
        const shardWrites = { ...request, writes };
        for (const [write, written] of await writeShard(context, session, shard, shardWrites)) {
          const mayBeStaleMap = written.kind === "lost" && round === 0;
          const reported = mayBeStaleMap ? ({ ...written, kind: "moving" } as const) : written;
          results.set(
            write.member,
            mergeWithPrevious(results.get(write.member), reported, remainingMs),
          );
          if (reported.kind === "moving") moved.push(write);
        }
      }),
    );
    pendingWrites = moved;
    if (pendingWrites.length === 0) break;
    const pauseMs = rerouteDelayMs(round);
    if (attempts.deadline.remainingMs() <= WRITE_EXPIRY_MARGIN_MS + pauseMs) break;
    if (pauseMs > 0) await sharedSleep(context, pauseMs);
    const nextMap = await refreshMapOrFallBack(context, map);
    if (nextMap === null) break;
    map = nextMap;
  }
  if ([...results.values()].some(isUnknown)) {
    await attempts.sleep(Math.max(0, attempts.deadline.remainingMs() - WRITE_EXPIRY_MARGIN_MS));
  }
  return results;
}

function isUnknown(written: KeyWriteResult): boolean {
  if (written.kind === "decided") return false;
  return (written.kind === "failed" ? written.error : written).outcome === "unknown";
}

/**
 * Combines an attempt's result with that of the previous attempt. `unknown` stays `unknown`, because a rejection by one
 * shard does not prove that another shard has not applied an earlier copy. If the deadline cut the last attempt short,
 * the more informative `moving` is reported.
 */
function mergeWithPrevious(
  before: KeyWriteResult | undefined,
  written: KeyWriteResult,
  remainingMs: number,
): KeyWriteResult {
  if (before?.kind !== "moving" || written.kind === "decided") return written;
  const { outcome: reported } = written.kind === "failed" ? written.error : written;
  const isNotApplied = before.outcome === "not_applied" && reported === "not_applied";
  const outcome = isNotApplied ? "not_applied" : "unknown";
  if (written.kind !== "failed") return { ...written, outcome };
  if (isCutShortByDeadline(written.error, remainingMs)) return { kind: "moving", outcome };
  return { kind: "failed", error: written.error.withOutcome(outcome) };
}

interface ShardGroup {
  readonly shard: MappedShard;
  readonly writes: readonly MemberWrite[];
}

function groupByShard(map: ShardMap, writes: readonly MemberWrite[]): readonly ShardGroup[] {
  const groups = new Map<string, { shard: MappedShard; writes: MemberWrite[] }>();
  for (const write of writes) {
    const { shard } = locateSlot(map, write.slot);
    const group = groups.get(shard.id) ?? { shard, writes: [] };
    groups.set(shard.id, group);
    group.writes.push(write);
  }
  return [...groups.values()];
}

async function writeShard(
  context: ShardingContext,
  session: Session,
  { id }: MappedShard,
  { writes, op, condition }: Writes,
): Promise<readonly (readonly [MemberWrite, KeyWriteResult])[]> {
  const keys = keysOf(context, id);
  try {
    const { reply, mayHaveApplied } = await attemptWrite(
      "redis",
      context.attempts,
      async (attempt) => {
        const map = await currentMap(context);
        const shard = map.shards.find((candidate) => candidate.id === id);
        if (shard === undefined) return { kind: "answered" as const, writes: [], shard: null };
        const shardReply = await writeRecords(connectPrimary(context, shard), keys, {
          writes,
          conditions: { op, condition, expiresAtMs: attempt.expiresAtMs },
          timeoutMs: attempt.timeoutMs,
          since: map.since,
        });
        session.servedBy(map.epoch);
        return shardReply.kind === "expired" ? shardReply : { ...shardReply, shard };
      },
    );
    const outcome = mayHaveApplied ? "unknown" : "not_applied";
    return writes.map((write, index) => {
      const result = reply.writes[index];
      // A database that rejects a write although it has the mark `own` has been replaced.
      const isLost =
        result?.kind === "moved" && (result.mark === null || result.mark.state === "own");
      if (isLost) return [write, { kind: "lost", outcome }];
      if (result === undefined || result.kind === "moved")
        return [write, { kind: "moving", outcome }];
      if (result.written.kind === "too_many_ops" && mayHaveApplied) {
        const fault = { dependency: "redis", fault: "refused", outcome } as const;
        return [write, { kind: "failed", error: new UpstreamError(fault) }];
      }
      if (reply.shard !== null) recordInSession(session, reply.shard, write.slot, result);
      return [write, { kind: "decided", written: result.written, shard: id }];
    });
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    logRejection(id, error, context.attempts.clock());
    return writes.map((write) => [write, { kind: "failed", error }]);
  }
}

function recordInSession(
  session: Session,
  { incarnation }: MappedShard,
  slot: number,
  { epoch, sequence }: Extract<ShardWritten, { readonly kind: "decided" }>,
): void {
  session.servedBy(epoch);
  session.saw(incarnation, stripeOf(slot), sequence);
}
