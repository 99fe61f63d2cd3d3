/**
 * @module
 * Promotes a replica to the primary of its shard, at an operator's request.
 *
 * Replication is asynchronous: the last acknowledged writes of the old primary may not have reached any replica.
 * Promotion is therefore never automatic, and the result reports how much may be lost. A promotion that stops halfway
 * can leave the shard without a primary until the old one responds, or until another promotion succeeds.
 *
 * Invariants:
 *
 * 1. Once the new primary serves requests, the old one acknowledges no write. It is fenced; if it does not respond, the
 *    promotion waits until no Worker has a map that names it.
 * 2. If the old primary responds, nothing is lost: the replica must have received the fence, and therefore everything
 *    before it.
 * 3. A running migration continues afterwards. Slots that were in the middle of a cutover get an owner first.
 */
import type { StoreShard } from "../../shared/config/databases.ts";
import { isUpstreamSubrequestLimit, UpstreamError } from "../../shared/kernel/errors.ts";
import type { Sleep } from "../../shared/kernel/time.ts";
import { timeOfSequence } from "../../shared/protocols/sharding-replica/sequence.ts";
import {
  MAP_TTL_MS,
  WRITE_ATTEMPT_MS_MAX,
} from "../../shared/protocols/sharding-replica/shard-map.ts";
import {
  readShardState,
  type ShardState,
  type ShardStore,
} from "../../shared/protocols/sharding-replica/shard-state.ts";
import type { Mark } from "../../shared/protocols/sharding-replica/slot-marks.ts";
import { restoreSourceOwnership, revokeImport } from "./cutover.ts";
import { type MoveContext, restartMoves, whereIntact } from "./move-slots.ts";
import { ALL_MARK_STATES, mark, type NewMark } from "./redis/migration-scripts.ts";
import { isInCutover, type ShardRow } from "./rows.ts";

export interface PromotionContext extends MoveContext {
  readonly sleep: Sleep;
  readonly storeAt: (database: string, shard: string) => ShardStore;
  readonly addressOf: (database: string) => string;
}

export type Promotion =
  | {
      readonly kind: "promoted";
      /** The id of the promoted replica. */
      readonly replica: string;
      readonly lostAtMost: {
        /** Null if the old primary does not respond, in which case the lost writes cannot be counted. */
        readonly writes: number | null;
        /** Only writes that were acknowledged in the last `sinceMs` milliseconds can be lost. */
        readonly sinceMs: number;
        /** Number of slots that had just moved to the shard but had not reached the replica. They are lost entirely. */
        readonly slots: number;
      };
    }
  /**
   * No replica qualifies. A candidate must respond, have the shard's data, accept writes and, if the old primary
   * responds, have caught up with it.
   */
  | { readonly kind: "no_candidate" };

/** How long a replica may take to catch up with a responsive old primary. */
const CATCH_UP_MS_MAX = 2_000;
/** The delay doubles after each poll. Running out of subrequests would leave the old primary fenced. */
const FIRST_POLL_DELAY_MS = 20;

interface Candidate {
  readonly id: string;
  readonly database: string;
  readonly state: ShardState;
}

export async function promote(
  context: PromotionContext,
  row: ShardRow,
  replicas: StoreShard["replicas"],
): Promise<Promotion> {
  const { rows, clock } = context;
  const candidates = await findCandidates(context, row.id, replicas);
  if (candidates.length === 0) return await resumeOldPrimary(context, row);
  const fence = await fenceOldPrimary(context, row);
  const candidate =
    fence === null
      ? ((await findCandidates(context, row.id, replicas))[0] ?? null)
      : await waitForCatchUp(context, row.id, candidates, fence);
  // A new incarnation signals to sessions that the new primary may lack data that they have seen.
  const incarnation = fence === null ? rows.nextEpoch() : row.incarnation;
  const promoted = { ...row, incarnation };
  const slots = candidate === null ? null : await takeOver(context, promoted, candidate);
  if (candidate === null || slots === null) return await resumeOldPrimary(context, row);
  const newest = Math.max(...candidate.state.sequences);
  const sinceMs = Math.max(0, Math.round(clock() - timeOfSequence(newest)));
  const lostAtMost = fence === null ? { writes: null, sinceMs } : { writes: 0, sinceMs: 0 };
  return { kind: "promoted", replica: candidate.id, lostAtMost: { ...lostAtMost, slots } };
}

/** Lets the old primary serve requests again. This also recovers from an earlier promotion that stopped halfway. */
async function resumeOldPrimary(context: PromotionContext, row: ShardRow): Promise<Promotion> {
  const { rows, storeOf } = context;
  const epoch = rows.nextEpoch();
  const { owned } = settledSlots(context, row.id);
  const own = { epoch, state: "own", ...whereIntact(rows) } as const;
  const rejected = await orNull(mark(storeOf(row.id), owned, own));
  if (rejected === null && row.isDown === 1) return { kind: "no_candidate" };
  const served = rejected === null ? [] : owned.filter((slot) => !rejected.has(slot));
  rows.publish(() => {
    // Block writes until the old primary responds: a replica may have stopped following it, and would serve stale data.
    rows.saveShard({ ...row, isDown: rejected === null ? 1 : 0 });
    // A replica that stopped following the primary never gets this epoch, so reads do not use it.
    for (const slot of served) rows.saveOwner(slot, row.id, epoch);
  });
  return { kind: "no_candidate" };
}

/** Restores the old primary of each shard that has no primary, if it responds. */
export async function resumeOldPrimaries(context: PromotionContext): Promise<void> {
  for (const row of context.rows.shards()) {
    if (row.isDown === 1) await resumeOldPrimary(context, row);
  }
}

/** Returns the replicas that respond and have data, the most advanced first. */
async function findCandidates(
  { storeAt }: PromotionContext,
  shard: string,
  replicas: StoreShard["replicas"],
): Promise<readonly Candidate[]> {
  const candidates = await Promise.all(
    replicas.map(async ({ id, database }) => {
      const state = await orNull(readShardState(storeAt(database, shard)));
      return state === null || state.marks.size === 0 ? [] : [{ id, database, state }];
    }),
  );
  const progress = ({ state }: Candidate) => state.sequences.reduce((sum, last) => sum + last, 0);
  return candidates.flat().sort((a, b) => progress(b) - progress(a));
}

/**
 * Fences the old primary, and returns the epoch of the fence. If the primary does not respond, waits until no Worker
 * can write to it and returns null. Also returns null if it has lost all its data, and therefore rejects every write.
 */
async function fenceOldPrimary(context: PromotionContext, row: ShardRow): Promise<number | null> {
  const { rows, sleep, storeOf } = context;
  const epoch = rows.nextEpoch();
  const fence = { epoch, state: "fenced", ...whereIntact(rows) } as const;
  const owned = slotsOwnedBy(context, row.id);
  const send = () => orNull(mark(storeOf(row.id), owned, fence));
  let rejectedSlots = await send();
  if (rejectedSlots === null) {
    rows.publish(() => rows.saveShard({ ...row, isDown: 1 }));
    const oldMapsExpired = sleep(MAP_TTL_MS + WRITE_ATTEMPT_MS_MAX);
    rejectedSlots = await send();
    await oldMapsExpired;
  }
  const hasLostAll = owned.length > 0 && rejectedSlots?.size === owned.length;
  return rejectedSlots === null || hasLostAll ? null : epoch;
}

/**
 * Waits until a candidate has received the fence, and returns null when that takes too long. It watches all of them,
 * because the most advanced one may have stopped following the primary.
 */
async function waitForCatchUp(
  context: PromotionContext,
  shard: string,
  candidates: readonly Candidate[],
  fence: number,
): Promise<Candidate | null> {
  const { clock, sleep } = context;
  const deadlineMs = clock() + CATCH_UP_MS_MAX;
  for (let delayMs = FIRST_POLL_DELAY_MS; ; delayMs *= 2) {
    const caughtUp = (await findCandidates(context, shard, candidates)).find(({ state }) =>
      [...state.marks.values()].some(({ epoch }) => epoch === fence),
    );
    if (caughtUp !== undefined) return caughtUp;
    const remainingMs = deadlineMs - clock();
    if (remainingMs <= 0) return null;
    await sleep(Math.min(delayMs, remainingMs));
  }
}

/**
 * Makes the candidate the primary. Returns the number of slots that it had not received, or null if it does not accept
 * writes.
 */
async function takeOver(
  context: PromotionContext,
  row: ShardRow,
  { database, state }: Candidate,
): Promise<number | null> {
  const { rows, storeAt, addressOf } = context;
  const store = storeAt(database, row.id);
  // A database without this command, such as Upstash, either accepts writes already or never will.
  await orNull(store.redis.command(["REPLICAOF", "NO", "ONE"]));
  if ((await orNull(markAs(store, [], { epoch: 0, state: "gone" }))) === null) return null;
  await settleMoves(context, row.id, state);
  const { owned, others } = settledSlots(context, row.id);
  const hasMark = (slot: number) => isOwner(state.marks.get(slot));
  const lost = owned.filter((slot) => !hasMark(slot));
  const since = rows.nextEpoch();
  const results = [
    await orNull(markAs(store, others, { epoch: since, state: "gone" })),
    await orNull(markAs(store, lost, { epoch: since, state: "absent" })),
    await orNull(markAs(store, owned.filter(hasMark), { epoch: since, state: "own" })),
  ];
  if (results.includes(null)) return null;
  rows.publish(() => {
    rows.saveShard({ ...row, promoted: addressOf(database), isDown: 0 });
    for (const slot of slotsOwnedBy(context, row.id)) rows.saveOwner(slot, row.id, since);
  });
  return lost.length;
}

async function settleMoves(
  context: PromotionContext,
  shard: string,
  { marks }: ShardState,
): Promise<void> {
  const { rows } = context;
  for (const move of rows.moves()) {
    const { slot, source, target, step } = move;
    if (source === shard && isInCutover(move)) {
      const isSwitched =
        step === "handing_over" && (await revokeImport(context, move)) === "switched";
      if (!isSwitched) restartMoves(rows, [slot]);
    }
    // A slot that had just moved to the shard may not have reached the replica. Its source still has it.
    if (target !== shard || step !== "switched" || isOwner(marks.get(slot))) continue;
    await restoreSourceOwnership(context, { source, slots: [slot] });
  }
}

/**
 * Returns the slots that the map assigns to this shard and to all others, excluding slots in the middle of a cutover.
 */
function settledSlots({ rows }: PromotionContext, shard: string) {
  const cutoverSlots = new Set(
    rows.moves().flatMap((move) => (isInCutover(move) ? [move.slot] : [])),
  );
  const settled = rows.owners().filter(({ slot }) => !cutoverSlots.has(slot));
  const slotsWhere = (isOwned: boolean) =>
    settled.flatMap((owner) => ((owner.shard === shard) === isOwned ? [owner.slot] : []));
  return { owned: slotsWhere(true), others: slotsWhere(false) };
}

function isOwner(mark: Mark | undefined): boolean {
  return mark?.state === "own" || mark?.state === "fenced";
}

function markAs(
  store: ShardStore,
  slots: readonly number[],
  { epoch, state }: Pick<NewMark, "epoch" | "state">,
) {
  return mark(store, slots, { epoch, state, after: ALL_MARK_STATES });
}

function slotsOwnedBy({ rows }: PromotionContext, shard: string): readonly number[] {
  return rows.owners().flatMap((owner) => (owner.shard === shard ? [owner.slot] : []));
}

/** Returns the result of a call, or null if the database did not respond or rejected the call. */
async function orNull<Result>(call: Promise<Result>): Promise<Result | null> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof UpstreamError) || isUpstreamSubrequestLimit(error)) throw error;
    return null;
  }
}
