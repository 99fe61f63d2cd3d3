/**
 * @module
 * Maintains the three voting nodes. One round does what is due, in this order:
 *
 * 1. *Probe*: check whether each node still has its data. A database that was replaced and is configured again counts
 *    as empty, because it has missed writes.
 * 2. *Bootstrap*, once: admit all nodes as voters, but only when all of them report that they are empty. The candidates
 *    are stored first, so a node that loses its data in between is not mistaken for a new one.
 * 3. *Recover* a node that has lost its data (`recover-node.ts`). Both other nodes are needed. All records are compared
 *    after that.
 * 4. *Replay* hints to a node that was unavailable, and compare all records if an operator requested it or hints are
 *    missing (`repair.ts`).
 * 5. *Collect* tombstones (`collect-tombstones.ts`), until none are left.
 *
 * A round may stop anywhere: the next one resumes from the stored rows and the nodes' state. On the Free plan, the
 * subrequest limit ends most rounds. This is not an outage: the next round follows at once, with a new budget.
 *
 * Long because the steps of a round share their state, and their order is part of the protocol.
 */

import { proportionalDelayMs } from "../../shared/kernel/backoff.ts";
import { orFailure, UpstreamError } from "../../shared/kernel/errors.ts";
import { maxBallot, newBallot } from "../../shared/protocols/quorum-consistency/ballot.ts";
import {
  COLLECTION_DELAY_MS,
  collectTombstones,
} from "../../shared/protocols/quorum-consistency/collect-tombstones.ts";
import { isReplaced, nextEpoch } from "../../shared/protocols/quorum-consistency/epoch.ts";
import {
  type Node,
  STRIPES,
  type VotingStatus,
} from "../../shared/protocols/quorum-consistency/node-interface.ts";
import { MAJORITY } from "../../shared/protocols/quorum-consistency/query-voters.ts";
import {
  beginRecovery,
  continueRecovery,
  type MaintenanceQuorum,
} from "../../shared/protocols/quorum-consistency/recover-node.ts";
import {
  type RedisNode,
  VOTERS,
} from "../../shared/protocols/quorum-consistency/redis/redis-node.ts";
import {
  handOff,
  type RepairProgress,
  repairStripe,
  replayHints,
} from "../../shared/protocols/quorum-consistency/repair.ts";
import { isOutOfSubrequests } from "../../shared/protocols/quorum-consistency/round-failure.ts";
import {
  explainFailures,
  type Failures,
  findFailures,
} from "../../shared/redis/explain-failure.ts";
import { findBootstrapObstacle } from "../bootstrap-obstacle.ts";
import type { MaintenanceMetadata, MaintenanceRows, Operation } from "./maintenance-rows.ts";

type MaintainedNode = Node & Pick<RedisNode, "probe" | "probeDelete" | "resign" | "discard">;

interface KeeperQuorum extends MaintenanceQuorum {
  readonly voters: readonly MaintainedNode[];
}

export interface KeeperDeps {
  readonly rows: MaintenanceRows;
  /** Creates the quorum for one round, with that round's deadline. */
  readonly quorum: () => KeeperQuorum;
  readonly newId: () => string;
}

export interface RoundResult {
  /** Milliseconds until the next round, or null if no work remains. */
  readonly inMs: number | null;
  /** A node has a problem that this round could not repair. */
  readonly isBlocked: boolean;
}

/** What a Worker observed: a node has missed a record, has lost its data, or is back after an outage. */
export type NodeEvent = "missed" | "empty" | "back";

export type BootstrapStart =
  | { readonly kind: "begun"; readonly operation: string }
  | { readonly kind: "refused"; readonly detail: string };

const CONTINUE_IMMEDIATELY: RoundResult = { inMs: 0, isBlocked: false };
const BLOCKED: RoundResult = { inMs: 500, isBlocked: true };
const TOO_FEW_VOTERS =
  "The quorum needs three voters in REDIS_NODES. Add an empty database for each missing one.";
const BOOTSTRAP_CANCELLED =
  "Cancelled, because two nodes still serve keys: they could not be stopped, or were restored. Request it again if you still need it.";
/** The longest pause while a node stays unavailable. Each round costs a request to each node. */
const BACKOFF_MS_MAX = 3_600_000;
/** The longest pause while a Worker or an operator is waiting for the keeper, however long it has been blocked. */
export const RECHECK_MS = 2_000;
/** Number of stripes that are compared in one step. */
const STRIPE_BATCH_SIZE = 4;
/**
 * A round starts no further steps after this time, so that it stays within its deadline and the platform's subrequest
 * limit.
 */
const ROUND_BUDGET_MS = 500;

export class NodeMaintenance {
  readonly #deps: KeeperDeps;
  /** Number of calls to `deleted`. Used to detect deletions that happen during a tombstone collection. */
  #deletionCount = 0;
  /** Progress within the current group of stripes, which may need more requests than one round has. */
  #scan: { readonly step: string; readonly progress: RepairProgress } | null = null;
  /** A hint that the last round removed but could not replay, because it ran out of subrequests. */
  #interruptedHint: { readonly node: string; readonly name: string } | null = null;
  /** The next stripe to clear. Not stored, because the node may be another database after a restart. */
  #clearProgress: { readonly node: string; stripe: number } | null = null;
  /** The probes that health checks share. */
  #lossCheck: { readonly atMs: number; readonly probes: Promise<VoterProbes> } | null = null;
  /** Why the awaited nodes failed in the last round of this instance. */
  #failures: Failures = new Map();
  /** Resolves when the latest round or request for a bootstrap has ended. */
  #turnEnded: Promise<unknown> = Promise.resolve();

  constructor(deps: KeeperDeps) {
    this.#deps = deps;
  }

  begin(kind: "replay" | "repair", node: string): string {
    return this.#addOperation(kind, node);
  }

  /**
   * Starts deleting all keys, or refuses if a node cannot delete. Once it has started, the nodes have lost their
   * votes, so no write is acknowledged that would be deleted.
   */
  beginBootstrap(): Promise<BootstrapStart> {
    return this.#inTurn(async () => {
      const { voters } = this.#deps.quorum();
      const failures = await findFailures(
        voters.map(({ id }) => id),
        async (_, at) => await voters[at]?.probeDelete(),
      );
      const obstacle = findBootstrapObstacle(voters.length, failures);
      if (obstacle !== null) return { kind: "refused", detail: `${obstacle} Nothing was deleted.` };
      const operation = this.#runningBootstrap()?.id ?? this.#addOperation("bootstrap", "");
      // If a majority keeps its votes, the next round cancels the operation.
      await Promise.all(voters.map((node) => orFailure(() => node.resign())));
      return { kind: "begun", operation };
    });
  }

  #runningBootstrap(): Operation | undefined {
    return this.#deps.rows.operations.running().find(({ kind }) => kind === "bootstrap");
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turnEnded.then(work);
    this.#turnEnded = Promise.allSettled([result]);
    return result;
  }

  #addOperation(kind: Operation["kind"], node: string): string {
    const id = this.#deps.newId();
    const total = kind === "replay" ? 0 : STRIPES;
    this.#deps.rows.operations.save({
      id,
      kind,
      node,
      state: "running",
      moved: 0,
      total,
      detail: "",
    });
    return id;
  }

  /** Returns an operation. If it is waiting for nodes, its `detail` names them. */
  operation(id: string): Operation | null {
    const { rows } = this.#deps;
    const { awaited } = rows.metadata;
    const operation = rows.operations.find(id);
    if (operation?.state !== "running") return operation;
    if (this.#deps.quorum().voters.length < VOTERS) return { ...operation, detail: TOO_FEW_VOTERS };
    if (awaited.length === 0) return operation;
    return {
      ...operation,
      detail: `Waiting for ${awaited.join(" and ")}. ${explainFailures(this.#failures)}`.trimEnd(),
    };
  }

  /** Runs the maintenance steps that are due. */
  async round(): Promise<RoundResult> {
    try {
      return await this.#inTurn(() => this.#round());
    } catch (error) {
      if (!isOutOfSubrequests(error)) throw error;
      return CONTINUE_IMMEDIATELY;
    }
  }

  async #round(): Promise<RoundResult> {
    const { rows } = this.#deps;
    const quorum = this.#deps.quorum();
    // REDIS_NODES is misconfigured. An operation without nodes would appear to succeed.
    if (quorum.voters.length < VOTERS) return BLOCKED;
    const { voterStates, awaited, lostNodes, failures } = await probeVoters(quorum.voters);
    this.#failures = failures;
    if (awaited.join() !== rows.metadata.awaited.join()) rows.update({ awaited });
    const voting = quorum.voters.filter((_, at) => voterStates[at] === "voting");
    const bootstrap = this.#runningBootstrap();
    if (bootstrap !== undefined) {
      // A majority may have acknowledged writes since the request, which nobody has asked to delete.
      if (voting.length >= MAJORITY) {
        rows.operations.save({ ...bootstrap, state: "failed", detail: BOOTSTRAP_CANCELLED });
        return CONTINUE_IMMEDIATELY;
      }
      // A node that is unavailable would come back with its records.
      if (awaited.length > 0) return BLOCKED;
      // A node that is voting at this point may have been restored from a backup, so the deletion starts over.
      const moved = voting.length > 0 ? 0 : bootstrap.moved;
      return await this.#deleteAllRecords(quorum, { ...bootstrap, moved, total: STRIPES });
    }
    const empty = quorum.voters.filter((_, at) => voterStates[at] === "empty");
    if (voting.length > 0 && !rows.metadata.isFounded && rows.metadata.founding === null) {
      rows.update({ isFounded: true });
    }
    if (!rows.metadata.isFounded) {
      const canBootstrap = empty.length === quorum.voters.length || rows.metadata.founding !== null;
      return canBootstrap && (await this.#bootstrap(quorum)) ? CONTINUE_IMMEDIATELY : BLOCKED;
    }
    // The backoff starts over, so that one failed round after a long outage does not postpone the recovery.
    if (lostNodes !== rows.metadata.lostNodes) rows.update({ lostNodes, blockedSinceMs: null });
    const [lostNode] = empty;
    if (lostNode !== undefined) {
      return voting.length < MAJORITY ? BLOCKED : await this.#recover(quorum, lostNode);
    }
    this.#clearProgress = null;
    return await this.#catchUp(quorum, voting);
  }

  /**
   * Returns the delay until the round that an event needs. If the scheduled round covers it, that is the longest pause,
   * which only matters if Cloudflare has given up on the alarm.
   */
  delayAfterMs(event: NodeEvent): number {
    const { blockedSinceMs, lostNodes, awaited } = this.#deps.rows.metadata;
    // Workers report the same empty node before and after another one is restored, so only a round can tell.
    if (lostNodes > 0) return RECHECK_MS;
    if (event === "empty" || blockedSinceMs === null) return 0;
    return event === "back" && awaited.length > 0 ? 0 : BACKOFF_MS_MAX;
  }

  /**
   * Returns the number of nodes that have lost their data, if an operator must intervene. The nodes are probed only if
   * the last round found them lost or unavailable, so this costs nothing while they are healthy. Anyone can
   * request a health check, so all of them together cause at most one probe and one round per `RECHECK_MS`.
   */
  async checkLoss(): Promise<{ readonly lostNodes: number; readonly isRoundDue: boolean }> {
    const known = this.#deps.rows.metadata;
    const unchanged = { lostNodes: known.lostNodes, isRoundDue: false };
    if (!known.isFounded || (known.lostNodes === 0 && known.awaited.length === 0)) return unchanged;
    const { voters, attempts } = this.#deps.quorum();
    if (voters.length < VOTERS) return unchanged;
    const atMs = attempts.clock();
    if (this.#lossCheck !== null && atMs - this.#lossCheck.atMs < RECHECK_MS)
      return { lostNodes: (await this.#lossCheck.probes).lostNodes, isRoundDue: false };
    this.#lossCheck = { atMs, probes: probeVoters(voters) };
    const { lostNodes, awaited } = await this.#lossCheck.probes;
    const isRoundDue = lostNodes !== known.lostNodes || awaited.join() !== known.awaited.join();
    return { lostNodes, isRoundDue };
  }

  /**
   * Returns the delay after a round, or null if no work remains. While the rounds are blocked, the delay is a quarter
   * of the time for which they have been blocked.
   */
  pauseMs({ inMs, isBlocked }: RoundResult, nowMs: number): number | null {
    const { rows } = this.#deps;
    const sinceMs = rows.metadata.blockedSinceMs;
    const blockedSinceMs = isBlocked ? (sinceMs ?? nowMs) : null;
    if (blockedSinceMs !== sinceMs) rows.update({ blockedSinceMs });
    if (blockedSinceMs === null || inMs === null) return inMs;
    const backoff = { divisor: 4, minMs: inMs, maxMs: BACKOFF_MS_MAX };
    return proportionalDelayMs(nowMs - blockedSinceMs, backoff);
  }

  /** Admits all nodes as voters for the first time. Stores the candidates before any node votes. */
  async #bootstrap(quorum: KeeperQuorum): Promise<boolean> {
    const { rows, newId } = this.#deps;
    const { clock, random } = quorum.attempts;
    if (rows.metadata.founding === null) {
      const candidates: Record<string, string> = {};
      for (const node of quorum.voters) {
        const candidate = await node.join(newId());
        if (candidate === null) return false;
        candidates[node.id] = candidate;
      }
      const ids = quorum.voters.map(({ id }) => id);
      const epoch = nextEpoch("", newBallot(clock, random, ""), ids);
      rows.update({ founding: { epoch, candidates } });
    }
    const { epoch = "", candidates = {} } = rows.metadata.founding ?? {};
    for (const node of quorum.voters) await node.admit(candidates[node.id] ?? "", epoch);
    rows.update({ isFounded: true, founding: null });
    return true;
  }

  /** Recovers a node and readmits it as a voter, persisting each step. */
  async #recover(quorum: KeeperQuorum, lostNode: MaintainedNode): Promise<RoundResult> {
    const { rows, newId } = this.#deps;
    const { clock } = quorum.attempts;
    const deadlineMs = clock() + ROUND_BUDGET_MS;
    const { recovery } = rows.metadata;
    const resumed = recovery?.lost === lostNode.id ? recovery : null;
    if (resumed === null && !(await this.#clearNode(lostNode, () => clock() < deadlineMs)))
      return CONTINUE_IMMEDIATELY;
    let step = resumed ?? (await beginRecovery(quorum, lostNode, newId()));
    this.#clearProgress = null;
    while (typeof step !== "string") {
      rows.update({ recovery: step });
      if (clock() >= deadlineMs) return CONTINUE_IMMEDIATELY;
      const { cursors } = this.#stepProgress(`recovery ${step.epoch} ${step.settled}`);
      step = await continueRecovery(quorum, step, cursors);
    }
    rows.update({ recovery: null, ...(step === "admitted" ? { repairFrom: 0 } : {}) });
    if (step !== "admitted") return BLOCKED;
    // The node also lacks the stripes that a running repair has already compared.
    for (const operation of rows.operations.running())
      if (operation.kind === "repair") rows.operations.save({ ...operation, moved: 0 });
    return CONTINUE_IMMEDIATELY;
  }

  /**
   * Deletes what a replaced database still holds, because it would resurrect keys that were deleted since. Every node
   * is cleared before its recovery, because a partly cleared node also looks empty. Returns false if time ran out.
   */
  async #clearNode(node: MaintainedNode, hasTime: () => boolean): Promise<boolean> {
    if (this.#clearProgress?.node !== node.id) {
      await node.resign();
      this.#clearProgress = { node: node.id, stripe: 0 };
    }
    const clearing = this.#clearProgress;
    while (clearing.stripe < STRIPES) {
      const stripes = Array.from({ length: STRIPE_BATCH_SIZE }, (_, at) => clearing.stripe + at);
      await Promise.all(stripes.map((stripe) => node.discard(stripe)));
      clearing.stripe += STRIPE_BATCH_SIZE;
      if (!hasTime()) return false;
    }
    return true;
  }

  async #catchUp(quorum: KeeperQuorum, voting: readonly MaintainedNode[]): Promise<RoundResult> {
    const { rows } = this.#deps;
    if (voting.length < quorum.voters.length) return BLOCKED;
    const { clock } = quorum.attempts;
    const deadlineMs = clock() + ROUND_BUDGET_MS;
    let [isAllReplayed, totalMoved] = [true, 0];
    const replay = rows.operations.running().filter(({ kind }) => kind === "replay");
    await this.#restoreHint(quorum);
    for (const { id } of quorum.voters) {
      const { moved, isDone, isOverflowed, interruptedAt } = await replayHints(
        quorum,
        id,
        deadlineMs,
      );
      if (isOverflowed) {
        rows.update({ repairFrom: 0 });
        this.#scan = null;
      }
      isAllReplayed &&= isDone;
      totalMoved += moved;
      for (const operation of replay.filter(({ node }) => node === "" || node === id)) {
        const before = rows.operations.find(operation.id) ?? operation;
        rows.operations.save({
          ...before,
          moved: before.moved + moved,
          total: before.total + moved,
        });
      }
      if (interruptedAt !== undefined) {
        this.#interruptedHint = { node: id, name: interruptedAt };
        return CONTINUE_IMMEDIATELY;
      }
    }
    if (isAllReplayed)
      for (const { id } of replay) this.#finishOperation(id, "All missed writes were replayed.");
    let isRepairing = await this.#repair(quorum);
    while (isRepairing && clock() < deadlineMs) isRepairing = await this.#repair(quorum);
    if (isRepairing) return CONTINUE_IMMEDIATELY;
    if (isAllReplayed) return await this.#collectTombstones(quorum);
    if (totalMoved > 0) return CONTINUE_IMMEDIATELY;
    // A full node responds but accepts no records. Collecting tombstones may free its space.
    return (await this.#collectTombstones(quorum)).inMs === 0 ? CONTINUE_IMMEDIATELY : BLOCKED;
  }

  async #restoreHint({ voters }: KeeperQuorum): Promise<void> {
    if (this.#interruptedHint === null) return;
    const { node, name } = this.#interruptedHint;
    await handOff(
      voters,
      name,
      voters.filter(({ id }) => id === node),
    );
    this.#interruptedHint = null;
  }

  /** The progress that earlier rounds have made with this step. It is lost on a restart, which only repeats some work. */
  #stepProgress(step: string): RepairProgress {
    if (this.#scan?.step !== step)
      this.#scan = { step, progress: { cursors: new Map(), moved: 0 } };
    return this.#scan.progress;
  }

  /**
   * Schedules the removal of a deleted or expiring record in `inMs`. An earlier scheduled collection takes precedence.
   */
  deleted(inMs: number, nowMs: number): void {
    const { rows } = this.#deps;
    const dueMs = rows.metadata.collectAtMs;
    const atMs = nowMs + inMs;
    this.#deletionCount += 1;
    if (dueMs === null || dueMs > atMs) rows.update({ collectAtMs: atMs });
  }

  /** Removes tombstones if a collection is due, and returns when the next collection is due. */
  async #collectTombstones(quorum: KeeperQuorum): Promise<RoundResult> {
    const { rows } = this.#deps;
    const { clock } = quorum.attempts;
    const dueMs = rows.metadata.collectAtMs;
    if (dueMs !== null && dueMs <= clock()) {
      const deletions = this.#deletionCount;
      const { nextInMs } = await collectTombstones(quorum);
      // 0 means that more tombstones are due than fit into one round, so continue without a pause.
      let pauseMs = nextInMs ? Math.max(nextInMs, COLLECTION_DELAY_MS) : nextInMs;
      // Another record was deleted meanwhile.
      if (this.#deletionCount > deletions)
        pauseMs = Math.min(pauseMs ?? COLLECTION_DELAY_MS, COLLECTION_DELAY_MS);
      rows.update({ collectAtMs: pauseMs === null ? null : clock() + pauseMs });
    }
    const { collectAtMs } = rows.metadata;
    const inMs = collectAtMs === null ? null : Math.max(0, collectAtMs - clock());
    return { inMs, isBlocked: false };
  }

  /**
   * Repairs the next group of stripes. An operator's repair takes priority over the keeper's own. Returns false if
   * there is nothing to repair.
   */
  async #repair(quorum: KeeperQuorum): Promise<boolean> {
    const { rows } = this.#deps;
    const operation = rows.operations.running().find(({ kind }) => kind === "repair");
    const from = operation?.moved ?? rows.metadata.repairFrom;
    if (from === null) return false;
    const endStripe = Math.min(STRIPES, from + STRIPE_BATCH_SIZE);
    const stripes = Array.from({ length: endStripe - from }, (_, at) => from + at);
    const progress = this.#stepProgress(`repair ${operation?.id ?? ""} ${from}`);
    await Promise.all(stripes.map((stripe) => repairStripe(quorum, stripe, progress)));
    this.#scan = null;
    if (operation === undefined)
      rows.update({ repairFrom: endStripe < STRIPES ? endStripe : null });
    else {
      // The stored row has the running count only in `detail`, so the sentence must start with it.
      const repairedCount = Number(operation.detail.split(" ")[0] || 0) + progress.moved;
      rows.operations.save({
        ...operation,
        moved: endStripe,
        detail: `${repairedCount} ${repairedCount === 1 ? "record was" : "records were"} brought up to date.`,
      });
      if (endStripe === STRIPES) this.#finishOperation(operation.id);
    }
    return true;
  }

  /** Deletes all records, starting at stripe `operation.moved` and persisting each step. */
  async #deleteAllRecords(quorum: KeeperQuorum, operation: Operation): Promise<RoundResult> {
    const { rows } = this.#deps;
    const { clock } = quorum.attempts;
    const deadlineMs = clock() + ROUND_BUDGET_MS;
    rows.operations.save(operation);
    // A node that kept its vote would serve the records that are not deleted yet.
    for (const node of quorum.voters) await node.resign();
    for (let stripe = operation.moved; stripe < STRIPES; stripe += 1) {
      if (stripe > operation.moved && clock() >= deadlineMs) return CONTINUE_IMMEDIATELY;
      for (const node of quorum.voters) await node.discard(stripe);
      rows.operations.save({ ...operation, moved: stripe + 1 });
    }
    const reset = { founding: null, repairFrom: null, recovery: null, lostNodes: 0 };
    rows.update({ isFounded: false, ...reset });
    this.#finishOperation(operation.id, "All keys were deleted. The nodes start empty.");
    return CONTINUE_IMMEDIATELY;
  }

  #finishOperation(id: string, detail?: string): void {
    const operation = this.#deps.rows.operations.find(id);
    if (operation === null) return;
    this.#deps.rows.operations.save({
      ...operation,
      state: "done",
      detail: detail ?? operation.detail,
    });
  }
}

interface VoterProbes extends Pick<MaintenanceMetadata, "awaited" | "lostNodes"> {
  /** Null for a node that does not respond. */
  readonly voterStates: readonly (VotingStatus["kind"] | null)[];
  readonly failures: Failures;
}

async function probeVoters(voters: readonly MaintainedNode[]): Promise<VoterProbes> {
  const failures = new Map<string, UpstreamError>();
  const results = await Promise.all(voters.map((node) => orFailure(() => node.probe())));
  const probes = voters.map(({ id }, at) => {
    const result = results[at] ?? null;
    if (!(result instanceof UpstreamError)) return { id, probed: result };
    failures.set(id, result);
    return { id, probed: null };
  });
  const epochs = probes.map(({ probed }) => (probed?.kind === "voting" ? probed.epoch : ""));
  const latest = epochs.reduce(maxBallot, "");
  const voterStates = probes.map(({ id, probed }) => {
    if (probed?.kind !== "voting") return probed?.kind ?? null;
    return isReplaced({ id, born: probed.born }, latest) ? "empty" : "voting";
  });
  const emptyCount = voterStates.filter((state) => state === "empty").length;
  // Beside a node with the data of other voters, the empty nodes are new in REDIS_NODES, and have lost nothing.
  const isLost = emptyCount > VOTERS - MAJORITY && !voterStates.includes("foreign");
  return {
    voterStates,
    failures,
    awaited: [...failures.keys()],
    lostNodes: isLost ? emptyCount : 0,
  };
}
