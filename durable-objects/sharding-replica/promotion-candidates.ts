/** @module Reads a shard's databases before a promotion, and finds the replica with the newest data. */

import type { StoreShard } from "../../shared/config/databases.ts";
import { isUpstreamSubrequestLimit, orFailure, UpstreamError } from "../../shared/kernel/errors.ts";
import { timeOfSequence } from "../../shared/protocols/sharding-replica/sequence.ts";
import {
  hasLost,
  readShardState,
  type ShardState,
  type ShardStore,
} from "../../shared/protocols/sharding-replica/shard-state.ts";
import type { MoveContext } from "./move-slots.ts";
import type { ShardRow } from "./rows.ts";

export interface CandidateContext extends MoveContext {
  readonly storeAt: (database: string, shard: string) => ShardStore;
}

export interface Candidate {
  readonly id: string;
  readonly database: string;
  readonly state: ShardState;
}

/** The old primary's state if it is intact, `lost_data` if it is empty or outdated, or why it could not be read. */
export type OldPrimary = ShardState | "lost_data" | UpstreamError;

export async function readOldPrimary(
  context: CandidateContext,
  row: ShardRow,
): Promise<OldPrimary> {
  const state = await settle(readShardState(context.storeOf(row.id)));
  if (state instanceof UpstreamError) return state;
  const owned = context.rows.owners().filter(({ shard }) => shard === row.id);
  return owned.some((slot) => hasLost(state, slot)) ? "lost_data" : state;
}

export function isIntact(primary: OldPrimary): primary is ShardState {
  return primary !== "lost_data" && !(primary instanceof UpstreamError);
}

/** Returns the replicas that respond and have data, the one with the newest data first. */
export async function findCandidates(
  { storeAt }: CandidateContext,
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
  // The epoch ranks first, because a former primary can have many writes that its promoted replica never received.
  return candidates
    .flat()
    .sort((a, b) => newestEpoch(b.state) - newestEpoch(a.state) || progress(b) - progress(a));
}

/** Reads the candidates again, and returns the first that has not since copied a primary's loss of its slots. */
export async function findFirstIntact(
  context: CandidateContext,
  shard: string,
  candidates: readonly Candidate[],
): Promise<Candidate | undefined> {
  const current = await findCandidates(context, shard, candidates);
  const hasKeptSlots = (before: Candidate, now: Candidate) =>
    [...before.state.marks].every(
      ([slot, { epoch, state }]) => state !== "own" || !hasLost(now.state, { slot, since: epoch }),
    );
  return candidates.flatMap((before) =>
    current.filter((now) => now.id === before.id && hasKeptSlots(before, now)),
  )[0];
}

function newestEpoch({ marks }: ShardState): number {
  return Math.max(0, ...Array.from(marks.values(), ({ epoch }) => epoch));
}

/** Whether the candidate is known to have every change of the old primary. */
export function hasEverything({ state }: Candidate, primary: OldPrimary): boolean {
  return (
    isIntact(primary) &&
    newestEpoch(state) >= newestEpoch(primary) &&
    primary.sequences.every((last, stripe) => (state.sequences[stripe] ?? 0) >= last)
  );
}

/** Replication preserves order, so a replica has every write that is older than its newest change. */
export function msSinceNewestChange({ clock }: CandidateContext, { state }: Candidate): number {
  return Math.max(0, Math.round(clock() - timeOfSequence(Math.max(...state.sequences))));
}

/** Returns the result of a call, or the database's failure. The subrequest limit is no such failure. */
export async function settle<Result>(call: Promise<Result>): Promise<Result | UpstreamError> {
  const result = await orFailure(() => call);
  if (isUpstreamSubrequestLimit(result)) throw result;
  return result;
}

export async function orNull<Result>(call: Promise<Result>): Promise<Result | null> {
  const result = await settle(call);
  return result instanceof UpstreamError ? null : result;
}
