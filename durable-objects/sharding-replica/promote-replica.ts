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
import type { Mark } from "../../shared/protocols/sharding-replica/slot-marks.ts";
import { disown, takeBack } from "./cutover.ts";
import { type Movers, restart } from "./move-slots.ts";
import {
  mark,
  type NewMark,
  type ShardState,
  type ShardStore,
  stateOf,
} from "./redis/migration-scripts.ts";
import { isBetween, type ShardRow } from "./rows.ts";

export interface Promoters extends Movers {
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
const LOOK_EVERY_MS = 20;

const ANY = ["absent", "own", "fenced", "importing", "gone"] as const;

interface Candidate {
  readonly id: string;
  readonly database: string;
  readonly state: ShardState;
}

export async function promote(
  promoters: Promoters,
  row: ShardRow,
  replicas: StoreShard["replicas"],
): Promise<Promotion> {
  const { rows, clock } = promoters;
  const look = () => mostAdvanced(promoters, row.id, replicas);
  const found = await look();
  if (found === null) return await goOnAsBefore(promoters, row);
  const fence = await fenceOldPrimary(promoters, row);
  const candidate = await (fence === null ? look() : caughtUp(promoters, row.id, found, fence));
  // A new incarnation signals to sessions that the new primary may lack data that they have seen.
  const incarnation = fence === null ? rows.nextEpoch() : row.incarnation;
  const promoted = { ...row, incarnation };
  const slots = candidate === null ? null : await takesOver(promoters, promoted, candidate);
  if (candidate === null || slots === null) return await goOnAsBefore(promoters, row);
  const sinceMs = Math.max(0, Math.round(clock() - timeOfSequence(candidate.state.newest)));
  const lostAtMost = fence === null ? { writes: null, sinceMs } : { writes: 0, sinceMs: 0 };
  return { kind: "promoted", replica: candidate.id, lostAtMost: { ...lostAtMost, slots } };
}

/** Lets the old primary serve requests again. This also recovers from an earlier promotion that stopped halfway. */
async function goOnAsBefore(promoters: Promoters, row: ShardRow): Promise<Promotion> {
  const { rows, storeOf } = promoters;
  const epoch = rows.nextEpoch();
  const { owned } = settledSlots(promoters, row.id);
  const own = { epoch, state: "own", after: ["own", "fenced"] } as const;
  const refused = await answered(mark(storeOf(row.id), owned, own));
  if (refused === null && row.isDown === 1) return { kind: "no_candidate" };
  const served = refused === null ? [] : owned.filter((slot) => !refused.has(slot));
  rows.publish(() => {
    // Block writes until the old primary responds: a replica may have stopped following it, and would serve stale data.
    rows.saveShard({ ...row, isDown: refused === null ? 1 : 0 });
    // A replica that stopped following the primary never gets this epoch, so reads do not use it.
    for (const slot of served) rows.saveOwner(slot, row.id, epoch);
  });
  return { kind: "no_candidate" };
}

/** Restores the old primary of each shard that has no primary, if it responds. */
export async function resumeOldPrimaries(promoters: Promoters): Promise<void> {
  for (const row of promoters.rows.shards()) {
    if (row.isDown === 1) await goOnAsBefore(promoters, row);
  }
}

async function mostAdvanced(
  { storeAt }: Promoters,
  shard: string,
  replicas: StoreShard["replicas"],
): Promise<Candidate | null> {
  const candidates = await Promise.all(
    replicas.map(async ({ id, database }) => {
      const state = await answered(stateOf(storeAt(database, shard)));
      return state === null || state.marks.size === 0 ? [] : [{ id, database, state }];
    }),
  );
  return candidates.flat().sort((a, b) => b.state.sequences - a.state.sequences)[0] ?? null;
}

/**
 * Fences the old primary, and returns the epoch of the fence. If the primary does not respond, waits until no Worker
 * can write to it and returns null. Also returns null if it has lost all its data, and therefore rejects every write.
 */
async function fenceOldPrimary(promoters: Promoters, row: ShardRow): Promise<number | null> {
  const { rows, sleep, storeOf } = promoters;
  const epoch = rows.nextEpoch();
  const fence = { epoch, state: "fenced", after: ["own", "fenced"] } as const;
  const owned = ownedBy(promoters, row.id);
  const send = () => answered(mark(storeOf(row.id), owned, fence));
  let inTheWay = await send();
  if (inTheWay === null) {
    rows.publish(() => rows.saveShard({ ...row, isDown: 1 }));
    const oldMapsEnd = sleep(MAP_TTL_MS + WRITE_ATTEMPT_MS_MAX);
    inTheWay = await send();
    await oldMapsEnd;
  }
  const hasLostAll = owned.length > 0 && inTheWay?.size === owned.length;
  return inTheWay === null || hasLostAll ? null : epoch;
}

/** Waits until the candidate has received the fence. Returns null when that takes too long. */
async function caughtUp(
  { clock, sleep, storeAt }: Promoters,
  shard: string,
  candidate: Candidate,
  fence: number,
): Promise<Candidate | null> {
  const untilMs = clock() + CATCH_UP_MS_MAX;
  for (;;) {
    const state = await answered(stateOf(storeAt(candidate.database, shard)));
    const isThere = [...(state?.marks.values() ?? [])].some(({ epoch }) => epoch === fence);
    if (state !== null && isThere) return { ...candidate, state };
    if (clock() >= untilMs) return null;
    await sleep(LOOK_EVERY_MS);
  }
}

/**
 * Makes the candidate the primary. Returns the number of slots that it had not received, or null if it does not accept
 * writes.
 */
async function takesOver(
  promoters: Promoters,
  row: ShardRow,
  { database, state }: Candidate,
): Promise<number | null> {
  const { rows, storeAt, addressOf } = promoters;
  const store = storeAt(database, row.id);
  // A database without this command, such as Upstash, either accepts writes already or never will.
  await answered(store.redis.command(["REPLICAOF", "NO", "ONE"]));
  if ((await answered(markAs(store, [], { epoch: 0, state: "gone" }))) === null) return null;
  await settleMoves(promoters, row.id, state);
  const { owned, others } = settledSlots(promoters, row.id);
  const isThere = (slot: number) => isOwner(state.marks.get(slot));
  const lost = owned.filter((slot) => !isThere(slot));
  const since = rows.nextEpoch();
  const told = [
    await answered(markAs(store, others, { epoch: since, state: "gone" })),
    await answered(markAs(store, lost, { epoch: since, state: "absent" })),
    await answered(markAs(store, owned.filter(isThere), { epoch: since, state: "own" })),
  ];
  if (told.includes(null)) return null;
  rows.publish(() => {
    rows.saveShard({ ...row, promoted: addressOf(database), isDown: 0 });
    for (const slot of ownedBy(promoters, row.id)) rows.saveOwner(slot, row.id, since);
  });
  return lost.length;
}

async function settleMoves(
  promoters: Promoters,
  shard: string,
  { marks }: ShardState,
): Promise<void> {
  const { rows } = promoters;
  for (const move of rows.moves()) {
    const { slot, source, target, step } = move;
    if (source === shard && isBetween(move)) {
      const isSwitched = step === "handing_over" && (await disown(promoters, move)) === "switched";
      if (!isSwitched) restart(rows, [slot]);
    }
    // A slot that had just moved to the shard may not have reached the replica. Its source still has it.
    if (target !== shard || step !== "switched" || isOwner(marks.get(slot))) continue;
    await takeBack(promoters, { source, slots: [slot] });
  }
}

/**
 * Returns the slots that the map assigns to this shard and to all others, excluding slots in the middle of a cutover.
 */
function settledSlots({ rows }: Promoters, shard: string) {
  const between = new Set(rows.moves().flatMap((move) => (isBetween(move) ? [move.slot] : [])));
  const settled = rows.owners().filter(({ slot }) => !between.has(slot));
  const slotsOf = (isOwned: boolean) =>
    settled.flatMap((owner) => ((owner.shard === shard) === isOwned ? [owner.slot] : []));
  return { owned: slotsOf(true), others: slotsOf(false) };
}

function isOwner(mark: Mark | undefined): boolean {
  return mark?.state === "own" || mark?.state === "fenced";
}

function markAs(
  store: ShardStore,
  slots: readonly number[],
  { epoch, state }: Pick<NewMark, "epoch" | "state">,
) {
  return mark(store, slots, { epoch, state, after: ANY });
}

function ownedBy({ rows }: Promoters, shard: string): readonly number[] {
  return rows.owners().flatMap((owner) => (owner.shard === shard ? [owner.slot] : []));
}

/** Returns the result of a call, or null if the database did not respond or rejected the call. */
async function answered<Reply>(call: Promise<Reply>): Promise<Reply | null> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof UpstreamError) || isUpstreamSubrequestLimit(error)) throw error;
    return null;
  }
}
