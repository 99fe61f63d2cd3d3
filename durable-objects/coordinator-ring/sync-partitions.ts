/**
 * @module
 * Copies data between the nodes of many partitions at once. Nodes with the same digest have the same data, so only
 * partitions with different digests are copied. A single call to a node covers all its partitions.
 */

import { isUpstreamSubrequestLimit, orNull } from "../../shared/kernel/errors.ts";
import { forEachConcurrently } from "../../shared/kernel/for-each-concurrently.ts";
import {
  type Configuration,
  hasQuorum,
  minEpochOf,
  nodesOf,
  QUORUM,
} from "../../shared/protocols/coordinator-ring/configuration.ts";
import { EMPTY_DIGEST } from "../../shared/protocols/coordinator-ring/node-interface.ts";
import type { PartitionRow, RoundDeps } from "./round-context.ts";
import { type CopyPageResult, copyPage } from "./sync-page.ts";

export interface Pass {
  readonly row: PartitionRow;
  /** The nodes to bring up to date, excluding the leader. */
  readonly others: readonly string[];
}

/** Maximum number of partitions in one round, and how many of them are copied concurrently. */
const PARTITIONS_PER_ROUND_MAX = 128;
export const COPY_CONCURRENCY = 3;

/** Returns the partition's row, updated with a Worker's report that the node has missed a write. */
export function withMissedWrite(row: PartitionRow, node: string): PartitionRow {
  const synced = row.synced.filter((other) => other !== node);
  return { ...row, synced, missed: [...row.missed, node] };
}

/**
 * Copies data for one round. Returns whether the next round should follow immediately, which is not the case if too few
 * nodes respond.
 */
export async function copyRound(deps: RoundDeps, requested: readonly Pass[]): Promise<boolean> {
  const started = await collectPromises(deps, requested.slice(0, PARTITIONS_PER_ROUND_MAX));
  for (const { row } of started) {
    if (row.missed.length > 0) deps.ledger.save({ ...deps.ledger.row(row.partition), missed: [] });
  }
  const digests = await readDigests(deps, started);
  const copied = started.filter((pass) => hasEqualDigests(pass, digests.get(pass)));
  const waiting = started.filter((pass) => !copied.includes(pass));
  let isCutShort = false;
  await forEachConcurrently(waiting, COPY_CONCURRENCY, async (pass) => {
    const outcome = deps.hasTime() ? await copyPartition(deps, pass, digests.get(pass)) : "more";
    if (outcome === "done") copied.push(pass);
    if (outcome === "more") isCutShort = true;
  });
  // Check the promises again: a node may have lost its data while it was being read, which leaves the copy incomplete.
  const confirmed = await collectPromises(deps, copied);
  return (await completePasses(deps, confirmed)) || isCutShort;
}

/** Requests promises, and returns the passes whose nodes have all promised to reject older epochs. */
async function collectPromises(
  { nodes }: RoundDeps,
  passes: readonly Pass[],
): Promise<readonly Pass[]> {
  const rejected = new Set<Pass>();
  const names = new Set(passes.flatMap(({ others }) => others));
  const queryNode = async (node: string) => {
    const own = passes.filter(({ others }) => others.includes(node));
    const partitions = own.map(({ row: { partition, current } }) => ({
      partition,
      configuration: current,
    }));
    const replies = await orNull(() => nodes.promise(node, { partitions }));
    for (const [at, pass] of own.entries()) {
      if (replies?.[at]?.kind !== "promised") rejected.add(pass);
    }
  };
  await Promise.all([...names].map(queryNode));
  return passes.filter((pass) => !rejected.has(pass));
}

/**
 * A partition's digest on each node. Records of older epochs no longer change, so nodes with the same digest stay
 * identical.
 */
export type Digests = ReadonlyMap<string, string>;

export async function readDigests(
  { nodes }: RoundDeps,
  passes: readonly Pass[],
): Promise<ReadonlyMap<Pass, Digests>> {
  const digests = new Map(passes.map((pass) => [pass, new Map<string, string>()]));
  const names = new Set(passes.flatMap(nodesIn));
  const queryNode = async (node: string) => {
    const own = passes.filter((pass) => nodesIn(pass).includes(node));
    const partitions = own.map(({ row }) => row.partition);
    const statuses = await orNull(() => nodes.partitionStatus(node, partitions));
    for (const [at, pass] of own.entries()) {
      const digest = statuses?.[at]?.digest;
      if (digest !== undefined) digests.get(pass)?.set(node, digest);
    }
  };
  await Promise.all([...names].map(queryNode));
  return digests;
}

function hasEqualDigests(pass: Pass, digests: Digests = new Map()): boolean {
  const own = digests.get(pass.row.current.leader);
  return own !== undefined && pass.others.every((node) => digests.get(node) === own);
}

const nodesIn = ({ row, others }: Pass) => [row.current.leader, ...others];

/** Returns the nodes that need not be read, because their digests show that they match the leader or are empty. */
export function classifyByDigest(
  { row, others }: Pass,
  digests: Digests = new Map(),
): { readonly like: readonly string[]; readonly empty: readonly string[] } {
  const own = digests.get(row.current.leader);
  return {
    like: others.filter((node) => own !== undefined && digests.get(node) === own),
    empty: others.filter((node) => digests.get(node) === EMPTY_DIGEST),
  };
}

async function copyPartition(
  deps: RoundDeps,
  pass: Pass,
  digests: Digests | undefined,
): Promise<"done" | "more" | "failed"> {
  const { row, others } = pass;
  const { partition, current: configuration } = row;
  const { ledger } = deps;
  // The leader cannot stand in for a node with the same digest, because it may have lost writes since.
  const known = { ...classifyByDigest(pass, digests), like: [] };
  let after = row.pass?.others.join() === others.join() ? row.pass.after : "";
  const resumedAt = after;
  for (;;) {
    const page = { partition, configuration, others, known, after, limit: deps.pageKeys };
    const copied: CopyPageResult | "limited" | null = await orNull(() =>
      copyPage(deps, page).catch(catchSubrequestLimit),
    );
    if (copied === null || !isCurrent(deps, row)) return "failed";
    if (copied !== "limited") {
      if (copied.after === null) return "done";
      after = copied.after;
      if (deps.hasTime()) continue;
    } else if (after === resumedAt) return "more";
    ledger.save({ ...ledger.row(partition), pass: { after, others } });
    return "more";
  }
}

/** The subrequest limit ends a round like its time limit: no node has failed, and the next round has a new budget. */
export function catchSubrequestLimit(error: unknown): "limited" {
  if (isUpstreamSubrequestLimit(error)) return "limited";
  throw error;
}

/** Reports to the leaders that these passes have finished. Returns whether any partition became complete. */
async function completePasses(
  { nodes, ledger, ...deps }: RoundDeps,
  passes: readonly Pass[],
): Promise<boolean> {
  let isAnyComplete = false;
  const ready = passes.filter(({ row: { current }, others }) =>
    hasQuorum(current, (node) => node === current.leader || others.includes(node)),
  );
  const leaders = new Set(ready.map(({ row }) => row.current.leader));
  const notifyLeader = async (leader: string) => {
    const own = ready.filter(({ row }) => row.current.leader === leader);
    const requests = own.map(({ row: { partition, current } }) => ({
      partition,
      epoch: current.epoch,
      minEpoch: minEpochOf(current, leader),
    }));
    const replies = await orNull(() => nodes.complete(leader, requests));
    for (const [at, { row, others }] of own.entries()) {
      if (replies?.[at]?.kind !== "completed" || !isCurrent({ ledger }, row)) continue;
      const latest = ledger.row(row.partition);
      const synced = [leader, ...others];
      ledger.save({
        ...latest,
        synced: synced.filter((node) => !latest.missed.includes(node)),
        syncedAtMs: deps.clock(),
        hasMoved: latest.hasMoved || anyQuorumIsSynced(row.current, synced),
        pass: null,
      });
      isAnyComplete = true;
    }
  };
  await Promise.all([...leaders].map(notifyLeader));
  return isAnyComplete;
}

/**
 * Whether any two members together have every write: at most one member was not synced, and that member is a holder.
 */
function anyQuorumIsSynced(
  { holders, members }: Configuration,
  synced: readonly string[],
): boolean {
  const missing = members.filter((node) => !synced.includes(node));
  return (
    missing.length <= members.length - QUORUM && missing.every((node) => holders.includes(node))
  );
}

/** Whether the partition's configuration and the state of its nodes are unchanged since `row` was read. */
export function isCurrent({ ledger }: Pick<RoundDeps, "ledger">, row: PartitionRow): boolean {
  const latest = ledger.row(row.partition);
  return (
    latest.current.epoch === row.current.epoch &&
    !latest.isFenced &&
    latest.emptied.join() === row.emptied.join() &&
    nodesOf(latest.current).length === nodesOf(row.current).length
  );
}
