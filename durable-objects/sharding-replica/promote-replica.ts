/**
 * @module
 * Promotes a replica to the primary of its shard, at an operator's request.
 *
 * Replication is asynchronous: the last acknowledged writes of the old primary may not have reached any replica.
 * Promotion is therefore never automatic, and one that may lose writes needs the operator's consent. A promotion that
 * stops halfway can leave the shard without a primary until the old one responds, or until another promotion succeeds.
 *
 * Invariants:
 *
 * 1. Once the new primary serves requests, the old one acknowledges no write. It is fenced; if it does not respond, the
 *    promotion waits until no Worker has a map that names it.
 * 2. Without consent, nothing is lost: the replica must have received the fence, and therefore everything before it.
 *    If the old primary can be read but not fenced, the replica must have all its changes.
 * 3. A running migration continues afterwards. Slots that were in the middle of a cutover get an owner first.
 */
import type { StoreShard } from "../../shared/config/databases.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { Sleep } from "../../shared/kernel/time.ts";
import {
  MAP_TTL_MS,
  WRITE_ATTEMPT_MS_MAX,
} from "../../shared/protocols/sharding-replica/shard-map.ts";
import type {
  ShardState,
  ShardStore,
} from "../../shared/protocols/sharding-replica/shard-state.ts";
import type { Mark } from "../../shared/protocols/sharding-replica/slot-marks.ts";
import { explainFailure } from "../../shared/redis/explain-failure.ts";
import { restoreSourceOwnership, revokeImport } from "./cutover.ts";
import { restartMoves, whereIntact } from "./move-slots.ts";
import {
  type Candidate,
  type CandidateContext,
  findCandidates,
  findFirstIntact,
  hasEverything,
  isIntact,
  msSinceNewestChange,
  type OldPrimary,
  orNull,
  readOldPrimary,
  settle,
} from "./promotion-candidates.ts";
import { ALL_MARK_STATES, mark, type NewMark } from "./redis/migration-scripts.ts";
import { isInCutover, type ShardRow } from "./rows.ts";

export interface PromotionContext extends CandidateContext {
  readonly sleep: Sleep;
  readonly addressOf: (database: string) => string;
}

interface LossBound {
  /** Null if the old primary has failed, in which case the lost writes cannot be counted. */
  readonly writes: number | null;
  /** Only writes that were acknowledged in the last `sinceMs` milliseconds can be lost. */
  readonly sinceMs: number;
  /** Number of slots that had just moved to the shard but had not reached the replica. They are lost entirely. */
  readonly slots: number;
}

export type Promotion =
  | { readonly kind: "promoted"; readonly replica: string; readonly lostAtMost: LossBound }
  /**
   * No replica qualifies. A candidate must respond, have the shard's data, accept writes and, if the old primary
   * works, have caught up with it.
   */
  | { readonly kind: "no_candidate" }
  | RiskOfLoss;

/** The best replica may lack acknowledged writes, and the operator has not accepted that. */
export interface RiskOfLoss extends Omit<LossBound, "writes"> {
  readonly kind: "may_lose_writes";
  readonly replica: string;
  /** Why the old primary cannot hand over, as `explainFailure` puts it. Null if it has lost data. */
  readonly failure: string | null;
}

/** How long a replica may take to catch up with a responsive old primary. */
const CATCH_UP_MS_MAX = 2_000;
/** The delay doubles after each poll. Running out of subrequests would leave the old primary fenced. */
const FIRST_POLL_DELAY_MS = 20;

const NO_CANDIDATE = { kind: "no_candidate" } as const;

type Fence =
  | { readonly kind: "fenced"; readonly epoch: number }
  /** The primary has lost some slots, whose requests it rejects anyway. The others are fenced. */
  | { readonly kind: "lost_data" }
  | { readonly kind: "failed"; readonly error: UpstreamError };

interface PromotionRequest {
  readonly row: ShardRow;
  readonly replicas: StoreShard["replicas"];
  readonly acceptLoss: boolean;
}

/** The state of a shard's databases. The candidates are sorted, and there may be none. */
interface Survey {
  readonly primary: OldPrimary;
  readonly candidates: readonly Candidate[];
}

export async function promote(
  context: PromotionContext,
  request: PromotionRequest,
): Promise<Promotion> {
  const { row, acceptLoss } = request;
  const { primary, candidates } = await survey(context, request);
  const [best] = candidates;
  if (best === undefined) {
    if (isIntact(primary) && isPaused(context, row, primary)) await resumeOldPrimary(context, row);
    return NO_CANDIDATE;
  }
  if (!isIntact(primary) && !acceptLoss) return riskOfLoss(context, row, best, primary);
  // A second timeout would not fit into the caller's deadline.
  const fence: Fence =
    primary instanceof UpstreamError
      ? { kind: "failed", error: primary }
      : await fenceOldPrimary(context, row);
  if (fence.kind !== "failed") return await replaceFenced(context, request, candidates, fence);
  if (!acceptLoss && isRejection(fence.error)) {
    const now = await survey(context, request);
    const [candidate = best] = now.candidates;
    if (!hasEverything(candidate, now.primary))
      return riskOfLoss(context, row, candidate, fence.error);
  }
  return await replaceUnfenced(context, request, candidates);
}

/** Replaces an old primary that rejects all requests by itself. */
async function replaceFenced(
  context: PromotionContext,
  { row, acceptLoss }: PromotionRequest,
  candidates: readonly Candidate[],
  fence: Exclude<Fence, { kind: "failed" }>,
): Promise<Promotion> {
  const isComplete = fence.kind === "fenced";
  // The fence of an outdated primary says nothing about a replica, except that it may have copied the outdated data.
  const candidate = isComplete
    ? await waitForCatchUp(context, row.id, candidates, fence.epoch)
    : await findFirstIntact(context, row.id, candidates);
  const isAllowed = candidate !== undefined && (isComplete || acceptLoss);
  const promotion =
    isAllowed && (await makeWritable(context, row, candidate))
      ? await install(context, row, candidate, isComplete)
      : null;
  if (promotion !== null) return promotion;
  await resumeOldPrimary(context, row);
  return candidate === undefined || isAllowed
    ? NO_CANDIDATE
    : riskOfLoss(context, row, candidate, "lost_data");
}

/** Replaces an old primary that cannot be fenced, once no Worker can write to it. */
async function replaceUnfenced(
  context: PromotionContext,
  request: PromotionRequest,
  candidates: readonly Candidate[],
): Promise<Promotion> {
  const { rows, sleep } = context;
  const { row, acceptLoss } = request;
  rows.publish(() => rows.saveShard({ ...row, isDown: 1 }));
  const oldMapsExpired = sleep(MAP_TTL_MS + WRITE_ATTEMPT_MS_MAX);
  const fence = await fenceOldPrimary(context, row);
  await oldMapsExpired;
  if (fence.kind !== "failed") return await replaceFenced(context, request, candidates, fence);
  const isReadable = isRejection(fence.error);
  const [primary, [candidate]] = await Promise.all([
    isReadable ? readOldPrimary(context, row) : fence.error,
    findCandidates(context, row.id, candidates),
  ]);
  const isComplete = candidate !== undefined && hasEverything(candidate, primary);
  const isAllowed = candidate !== undefined && (isComplete || acceptLoss);
  if (isAllowed && (await makeWritable(context, row, candidate))) {
    // If this fails, the shard waits for its old primary, because the replica no longer follows it.
    return (await install(context, row, candidate, isComplete)) ?? NO_CANDIDATE;
  }
  // A primary that has rejected the fence can serve reads again. One that has not responded may still get the fence.
  if (isIntact(primary) && !isPaused(context, row, primary))
    rows.publish(() => rows.saveShard(row));
  return candidate === undefined || isAllowed
    ? NO_CANDIDATE
    : riskOfLoss(context, row, candidate, fence.error);
}

/** Lets the old primary serve requests again. This also recovers from an earlier promotion that stopped halfway. */
async function resumeOldPrimary(context: PromotionContext, row: ShardRow): Promise<void> {
  const { rows, storeOf } = context;
  const epoch = rows.nextEpoch();
  const { owned } = settledSlots(context, row.id);
  const own = { epoch, state: "own", ...whereIntact(rows) } as const;
  const rejected = await orNull(mark(storeOf(row.id), owned, own));
  if (rejected === null && rows.shards().some(({ id, isDown }) => id === row.id && isDown === 1))
    return;
  const served = rejected === null ? [] : owned.filter((slot) => !rejected.has(slot));
  rows.publish(() => {
    // Block writes until the old primary responds: a replica may have stopped following it, and would serve stale data.
    rows.saveShard({ ...row, isDown: rejected === null ? 1 : 0 });
    // A replica that stopped following the primary never gets this epoch, so reads do not use it.
    for (const slot of served) rows.saveOwner(slot, row.id, epoch);
  });
}

/** Restores the old primary of each shard that has no primary, if it responds. */
export async function resumeOldPrimaries(context: PromotionContext): Promise<void> {
  for (const row of context.rows.shards()) {
    if (row.isDown === 1) await resumeOldPrimary(context, row);
  }
}

async function survey(
  context: PromotionContext,
  { row, replicas }: PromotionRequest,
): Promise<Survey> {
  const [primary, candidates] = await Promise.all([
    readOldPrimary(context, row),
    findCandidates(context, row.id, replicas),
  ]);
  return { primary, candidates };
}

/** Whether an earlier promotion has left the old primary out of service. */
function isPaused(context: PromotionContext, row: ShardRow, { marks }: ShardState): boolean {
  const { owned } = settledSlots(context, row.id);
  return row.isDown === 1 || owned.some((slot) => marks.get(slot)?.state === "fenced");
}

/** Whether the database has responded, and has not run the call. */
function isRejection({ storeCode, outcome }: UpstreamError): boolean {
  return storeCode !== null && outcome === "not_applied";
}

function riskOfLoss(
  context: PromotionContext,
  row: ShardRow,
  candidate: Candidate,
  cause: Exclude<OldPrimary, ShardState>,
): RiskOfLoss {
  const { owned } = settledSlots(context, row.id);
  return {
    kind: "may_lose_writes",
    replica: candidate.id,
    failure: cause === "lost_data" ? null : explainFailure(cause),
    sinceMs: msSinceNewestChange(context, candidate),
    slots: owned.filter((slot) => !isOwner(candidate.state.marks.get(slot))).length,
  };
}

async function fenceOldPrimary(context: PromotionContext, row: ShardRow): Promise<Fence> {
  const { rows, storeOf } = context;
  const epoch = rows.nextEpoch();
  const fence = { epoch, state: "fenced", ...whereIntact(rows) } as const;
  const rejected = await settle(mark(storeOf(row.id), slotsOwnedBy(context, row.id), fence));
  if (rejected instanceof UpstreamError) return { kind: "failed", error: rejected };
  return rejected.size === 0 ? { kind: "fenced", epoch } : { kind: "lost_data" };
}

/**
 * Waits until a candidate has received the fence, and returns undefined when that takes too long. It watches all of
 * them, because the most advanced one may have stopped following the primary.
 */
async function waitForCatchUp(
  context: PromotionContext,
  shard: string,
  candidates: readonly Candidate[],
  fence: number,
): Promise<Candidate | undefined> {
  const { clock, sleep } = context;
  const deadlineMs = clock() + CATCH_UP_MS_MAX;
  for (let delayMs = FIRST_POLL_DELAY_MS; ; delayMs *= 2) {
    const caughtUp = (await findCandidates(context, shard, candidates)).find(({ state }) =>
      state.marks.values().some(({ epoch }) => epoch === fence),
    );
    if (caughtUp !== undefined) return caughtUp;
    const remainingMs = deadlineMs - clock();
    if (remainingMs <= 0) return undefined;
    await sleep(Math.min(delayMs, remainingMs));
  }
}

/** Stops the candidate's replication. Returns whether it now accepts writes. */
async function makeWritable(
  { storeAt }: PromotionContext,
  row: ShardRow,
  { database }: Candidate,
): Promise<boolean> {
  const store = storeAt(database, row.id);
  // A database without this command, such as Upstash, either accepts writes already or never will.
  await orNull(store.redis.command(["REPLICAOF", "NO", "ONE"]));
  return (await orNull(markAs(store, [], { epoch: 0, state: "gone" }))) !== null;
}

/**
 * Makes a writable candidate the primary. Returns null if it fails meanwhile.
 * @param isComplete whether it has all writes of the old primary
 */
async function install(
  context: PromotionContext,
  row: ShardRow,
  candidate: Candidate,
  isComplete: boolean,
): Promise<Promotion | null> {
  const { rows, storeAt, addressOf } = context;
  const { id, database, state } = candidate;
  const store = storeAt(database, row.id);
  // A new incarnation signals to sessions that the new primary may lack data that they have seen.
  const incarnation = isComplete ? row.incarnation : rows.nextEpoch();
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
    rows.saveShard({ ...row, incarnation, promoted: addressOf(database), isDown: 0 });
    for (const slot of slotsOwnedBy(context, row.id)) rows.saveOwner(slot, row.id, since);
  });
  const bound = isComplete
    ? { writes: 0, sinceMs: 0 }
    : { writes: null, sinceMs: msSinceNewestChange(context, candidate) };
  return { kind: "promoted", replica: id, lostAtMost: { ...bound, slots: lost.length } };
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
