/**
 * @module
 * The rounds of the coordinator, and the operations that an operator starts. `ring-coordinator.ts` explains the
 * protocol. The decisions are made in the sibling modules, which this module connects.
 *
 * The coordinator sleeps until a Worker reports a failure, an operator changes the ring, or scheduled work is due
 * (`next-wakeup.ts`). It then:
 *
 * 1. probes the nodes (`node-health.ts`, `node-addresses.ts`),
 * 2. plans each partition's next step (`partition-plan.ts`),
 * 3. collects promises and publishes configurations (`prepare-configuration.ts`),
 * 4. copies data (`sync-partitions.ts`),
 * 5. removes tombstones (`tombstone-sweep.ts`).
 *
 * Each step is persisted before the next, so the coordinator can crash anywhere. If it loses its storage, it reads the
 * configurations from the nodes (`bootstrap.ts`). After changing the protocol, run the long simulation described in
 * `test/chaos.test.ts`.
 */

import {
  type Assignment,
  join,
  leave,
} from "../../shared/protocols/coordinator-ring/assignment.ts";
import { nodesOf, publishedText } from "../../shared/protocols/coordinator-ring/configuration.ts";
import { PARTITIONS } from "../../shared/protocols/coordinator-ring/partition.ts";
import {
  DELETION_REPORT_INTERVAL_MS,
  type ReportDetails,
  type RingReportKind,
} from "../../shared/protocols/coordinator-ring/protocol-context.ts";
import { DEDUP_WINDOW_MS } from "../../shared/protocols/records/write-conditions.ts";
import { type Failures, findFailures } from "../../shared/redis/explain-failure.ts";
import { leaderEligibleAtMs } from "./failure-detector.ts";
import { bootstrapRing, type CoordinatorDeps, DELETING, endRing } from "./lifecycle.ts";
import { remainingWork, runRound } from "./maintenance-round.ts";
import {
  type Rejection,
  type RingMembers,
  rejectNotStarted,
  rejectRecovery,
  type StartResult,
  validateJoin,
  validateLeave,
  withProgress,
} from "./membership-changes.ts";
import { nextWakeupMs } from "./next-wakeup.ts";
import { isReturning, recordAddresses, reinstateNodes } from "./node-addresses.ts";
import { NodeHealthMonitor } from "./node-health.ts";
import { type RecoveryResult, recover, type UnresponsiveNodes } from "./recovery.ts";
import { createLedger } from "./ring-rows.ts";
import { buildRingState, type RingState, syncedNodes } from "./ring-state.ts";
import { fenceAfterRollback } from "./rollback.ts";
import type { PartitionRow, RoundDeps, Sweep } from "./round-context.ts";
import { withMissedWrite } from "./sync-partitions.ts";
import { withSweepScheduled } from "./tombstone-sweep.ts";

const SUSPECT_PROBE_INTERVAL_MS = 100;
/** Delay between attempts to create a ring. */
const BOOTSTRAP_RETRY_MS = 1_000;
/** Maximum age of the node states that are shown to an operator. */
const NODE_STATE_MAX_AGE_MS = 5_000;
/** How long one round may copy data before the nodes are probed again. */
const ROUND_MS = 500;
const PAGE_KEYS = 200;
/**
 * How long a tombstone is retained. A tombstone holds the IDs of writes that may still be retried, so this is the retry
 * window plus margins for the longest deadline, late messages and clock skew.
 */
const TOMBSTONE_RETENTION_MS = DEDUP_WINDOW_MS + 10_000 + 1_000 + 10_000;
const NO_WORK = { nodes: [], sweepsAtMs: [], isUsed: false };
const SWEEP_TIMES = {
  collectAfterMs: TOMBSTONE_RETENTION_MS,
  deletedReportMs: DELETION_REPORT_INTERVAL_MS,
};

export class Coordinator {
  readonly #deps: CoordinatorDeps;
  readonly #health: NodeHealthMonitor;
  readonly #sweeps = new Map<number, Sweep>();
  /** When the last attempt to bootstrap the ring started. */
  #lastBootstrapAtMs = 0;
  /** Delay until the next round, if the last round or a later event needs one soon. Otherwise null. */
  #nextRoundInMs: number | null = null;
  /** The revision of the rows for which the next round is planned. */
  #plannedRevision: number | null = null;
  /** Resolves when the latest round has ended. */
  #roundEnded: Promise<unknown> = Promise.resolve();
  #pendingBootstrap: Promise<StartResult> | null = null;
  #pendingRecovery: Promise<RecoveryResult | UnresponsiveNodes> | null = null;

  constructor(deps: CoordinatorDeps) {
    this.#deps = deps;
    this.#health = new NodeHealthMonitor(deps);
    if (recordAddresses(deps)) this.#nextRoundInMs = 0;
    if (deps.rows.metadata.isUnwanted) this.#cancelWaitingBootstrap();
  }

  #cancelWaitingBootstrap(): void {
    const { rows } = this.#deps;
    rows.setMetadata({ isUnwanted: false });
    if (rows.metadata.phase !== "clearing")
      this.#cancelOperation(
        "Cancelled, because it could not start. Request it again if you still need it.",
      );
  }

  /** Whether a round is due immediately, even if the ring is not in use. */
  isRoundDue(): boolean {
    return this.#nextRoundInMs === 0;
  }

  /** Runs one round. Returns the milliseconds until the next round, or null if none is needed. */
  async round(): Promise<number | null> {
    if (this.#pendingBootstrap !== null) return SUSPECT_PROBE_INTERVAL_MS;
    const round = this.#round();
    this.#roundEnded = Promise.allSettled([round]);
    return await round;
  }

  async #round(): Promise<number | null> {
    const { rows, clock } = this.#deps;
    this.#nextRoundInMs = null;
    this.#plannedRevision = null;
    if (rows.metadata.phase !== "ready") {
      this.#lastBootstrapAtMs = clock();
      if (await bootstrapRing(this.#deps)) {
        recordAddresses(this.#deps);
        return 0;
      }
      // Workers that need the ring request it again, which triggers another attempt.
      const stuckSinceMs = rows.recordStuck(rows.operations.last()?.state === "running", clock());
      return nextWakeupMs({ ...NO_WORK, stuckSinceMs }, clock());
    }
    const isInDoubt = await this.#health.probe();
    await reinstateNodes(this.#deps);
    // A higher epoch would invalidate the promises that a waiting bootstrap or a recovery collects.
    if (this.#pendingBootstrap !== null || this.#pendingRecovery !== null)
      return SUSPECT_PROBE_INTERVAL_MS;
    const isBusy = await runRound(this.#roundDeps(isInDoubt ? 0 : ROUND_MS));
    this.#updateProgress();
    if (isInDoubt) this.#nextRoundInMs = SUSPECT_PROBE_INTERVAL_MS;
    else if (isBusy) this.#nextRoundInMs = 0;
    if (this.#nextRoundInMs !== null) return this.#nextRoundInMs;
    const { isStuck, ...remaining } = this.#remainingWork();
    const stuckSinceMs = rows.recordStuck(isStuck, clock());
    return nextWakeupMs({ ...remaining, stuckSinceMs, isUsed: false }, clock());
  }

  /**
   * Called when the ring is used. Returns the milliseconds until a round is needed, or null if no work remains or
   * nothing has changed since the last call.
   */
  nextRoundMs(): number | null {
    const { rows, clock } = this.#deps;
    if (rows.metadata.phase !== "ready")
      return Math.max(0, this.#lastBootstrapAtMs + BOOTSTRAP_RETRY_MS - clock());
    if (this.#nextRoundInMs !== null) return this.#nextRoundInMs;
    if (this.#plannedRevision === rows.revision) return null;
    this.#plannedRevision = rows.revision;
    const { isStuck, ...remaining } = this.#remainingWork();
    const stuckSinceMs = isStuck ? (rows.metadata.stuckSinceMs ?? clock()) : null;
    return nextWakeupMs({ ...remaining, stuckSinceMs, isUsed: true }, clock());
  }

  /** Returns the work that remains after a round. */
  #remainingWork() {
    const { rows } = this.#deps;
    const { sweepsAtMs, isStuck } = remainingWork(this.#roundDeps(0));
    const nodes = this.#health.serving().map((node) => rows.node(node));
    const isAnyReturning = nodes.some((node) => isReturning(node) && node.state !== "down");
    return {
      nodes,
      sweepsAtMs,
      isStuck: isStuck || isAnyReturning || this.#health.isInDoubt(),
    };
  }

  state(): RingState {
    return buildRingState(this.#deps.rows, this.#health.members(), this.#health.errors());
  }

  down(): readonly string[] {
    return this.#health.down();
  }

  /** The timeout of one call to a node. */
  nodeTimeoutMs(): number {
    return this.#health.timeoutMs();
  }

  /** Probes the nodes if their last results are stale. Returns whether a node must be probed again soon. */
  async examine(): Promise<boolean> {
    if (this.#deps.rows.metadata.phase !== "ready") return false;
    const isInDoubt = await this.#health.probe(NODE_STATE_MAX_AGE_MS);
    if (isInDoubt) this.#nextRoundInMs = SUSPECT_PROBE_INTERVAL_MS;
    else await this.#health.findRestored(NODE_STATE_MAX_AGE_MS);
    return isInDoubt;
  }

  /** Handles a report from a Worker. After a failure, the next round probes the nodes. */
  reported(
    partition: number,
    node: string,
    reportKind: RingReportKind,
    { inMs = 0, epoch = 0 }: ReportDetails = {},
  ): void {
    const { rows, clock } = this.#deps;
    const row = rows.partitions[partition];
    if (row === undefined) return;
    if (reportKind === "rollback")
      fenceAfterRollback(createLedger(rows, clock), { partition, epoch });
    if (reportKind === "deleted") this.#scheduleSweep(row, inMs);
    else if (nodesOf(row.current).includes(node)) this.#nodeFailed(row, node, reportKind);
  }

  #scheduleSweep(row: PartitionRow, inMs: number): void {
    const next = withSweepScheduled(row, this.#deps.clock(), { ...SWEEP_TIMES, inMs });
    if (next !== row) this.#deps.rows.savePartition(next);
  }

  #nodeFailed(row: PartitionRow, node: string, failure: RingReportKind): void {
    const { rows } = this.#deps;
    const suspects =
      failure === "ahead" ? nodesOf(row.current) : failure === "absent" ? [node] : [];
    for (const suspect of suspects)
      rows.saveNode(suspect, { ...rows.node(suspect), identity: null });
    if (failure === "behind" && !row.missed.includes(node)) {
      rows.savePartition(withMissedWrite(row, node));
    }
    this.#health.distrust();
    this.#nextRoundInMs = 0;
  }

  async join(node: string): Promise<StartResult> {
    const { rows, nodes, configured } = this.#deps;
    const isConfigured = configured.some(({ id }) => id === node);
    const down = await findFailures(isConfigured ? [node] : [], () => nodes.identity(node));
    const rejection = validateJoin(node, this.#ringMembers(down));
    if (rejection !== null) return rejection;
    return this.#startMembershipChange("join", node, join(rows.metadata.assignment, node));
  }

  leave(node: string): StartResult {
    const rejection = validateLeave(node, this.#ringMembers(this.#health.failures()));
    if (rejection !== null) return rejection;
    return this.#startMembershipChange(
      "leave",
      node,
      leave(this.#deps.rows.metadata.assignment, node),
    );
  }

  /**
   * Deletes all keys and creates a new ring, after a loss that cannot be repaired. When this method returns, either the
   * old ring has ended, so later writes survive, or the request is rejected and has no later effect.
   */
  async bootstrap(): Promise<StartResult> {
    // Concurrent requests share one attempt, because each attempt invalidates the promises of the previous one.
    this.#pendingBootstrap ??= this.#bootstrap().finally(() => {
      this.#pendingBootstrap = null;
      this.#nextRoundInMs = 0;
    });
    return await this.#pendingBootstrap;
  }

  async #bootstrap(): Promise<StartResult> {
    const { rows, newId } = this.#deps;
    const last = rows.operations.last();
    if (rows.metadata.phase === "clearing" && last?.state === "running")
      return { kind: "begun", operation: last.id };
    await this.#roundEnded;
    const id = newId();
    const rejection = await endRing(this.#deps, () => {
      this.#cancelOperation("Cancelled by a request to delete all keys.");
      const operation = { id, kind: "bootstrap", node: null, moved: 0, total: PARTITIONS } as const;
      rows.operations.save({ ...operation, state: "running", detail: DELETING });
      rows.setMetadata({ stuckSinceMs: null });
    });
    return rejection ?? { kind: "begun", operation: id };
  }

  /** Reopens closed partitions with the data that their nodes still have. Any other data is lost. */
  async recover(): Promise<RecoveryResult | Rejection> {
    const { rows, configured } = this.#deps;
    if (rows.metadata.phase !== "ready") return rejectNotStarted();
    const names = configured.map(({ id }) => id);
    this.#pendingRecovery ??= recover(this.#roundDeps(0), names).finally(() => {
      this.#pendingRecovery = null;
    });
    const result = await this.#pendingRecovery;
    this.#nextRoundInMs = 0;
    // The nodes have revealed that another coordinator has changed the ring, so the result is based on outdated rows.
    if (this.#deps.rows.metadata.phase !== "ready") return rejectNotStarted();
    return result.kind === "silent" ? rejectRecovery(result.failures) : result;
  }

  #ringMembers(down: Failures): RingMembers {
    const { rows, configured } = this.#deps;
    const last = rows.operations.last();
    return {
      isReady: rows.metadata.phase === "ready",
      running: last?.state === "running" ? last : null,
      configured: configured.map(({ id }) => id),
      members: this.#health.members(),
      down,
    };
  }

  /** Marks the running operation, if any, as failed. */
  #cancelOperation(detail: string): void {
    const { rows } = this.#deps;
    const last = rows.operations.last();
    if (last?.state === "running") rows.operations.save({ ...last, state: "failed", detail });
  }

  #startMembershipChange(
    kind: "join" | "leave",
    node: string,
    assignment: Assignment,
  ): StartResult {
    const { rows, clock, newId } = this.#deps;
    const before = rows.metadata.assignment;
    const total = assignment.filter((nodes, at) => nodes.join() !== before[at]?.join()).length;
    this.#cancelOperation(`Cancelled by a request for ${node} to ${kind} the ring.`);
    this.#nextRoundInMs = 0;
    const id = newId();
    rows.setMetadata({ assignment, stuckSinceMs: null });
    rows.operations.save({
      id,
      kind,
      node,
      state: "running",
      moved: 0,
      total,
      detail: "Copying data.",
    });
    rows.log({
      at: clock(),
      kind,
      node,
      partition: null,
      detail: `${total} partitions are reassigned`,
    });
    return { kind: "begun", operation: id };
  }

  /** Updates the progress of the running operation. */
  #updateProgress(): void {
    const { rows, clock } = this.#deps;
    const operation = rows.operations.last();
    const { phase, assignment } = rows.metadata;
    if (operation?.state !== "running" || phase !== "ready") return;
    const updated = withProgress(operation, rows.partitions, {
      assignment,
      down: this.#health.failures(),
    });
    if (updated === operation) return;
    rows.operations.save(updated);
    if (updated.state !== "done") return;
    const { kind, node, detail } = updated;
    rows.log({ at: clock(), kind: `${kind}_done`, node, partition: null, detail });
  }

  #roundDeps(roundMs: number): RoundDeps {
    const { rows, nodes, clock, newId } = this.#deps;
    const startedAtMs = clock();
    const states = new Map(this.#health.members().map((node) => [node, rows.node(node)]));
    const nodeRow = (node: string) => states.get(node) ?? rows.node(node);
    // A returning node must not be emptied before it has had the chance to be reinstated.
    const mayUse = (node: string) => !isReturning(nodeRow(node));
    const isAlive = (node: string) => nodeRow(node).state !== "down" && mayUse(node);
    return {
      nodes,
      ledger: createLedger(rows, clock),
      clock,
      newId,
      ...SWEEP_TIMES,
      sweeps: this.#sweeps,
      pageKeys: PAGE_KEYS,
      syncedOf: (row) => syncedNodes(rows, row),
      isAlive,
      canDelete: (node) => isAlive(node) || (this.#health.isFull(node) && mayUse(node)),
      hasTime: () => clock() - startedAtMs < roundMs,
      targetFor: ({ partition, current }) => {
        const members = rows.metadata.assignment[partition] ?? current.members;
        const [preferredLeader = current.leader] = members;
        const preferredLeaderRow = states.get(preferredLeader) ?? rows.node(preferredLeader);
        const keepsLeader =
          startedAtMs < leaderEligibleAtMs(preferredLeaderRow) && members.includes(current.leader);
        return { members, leader: keepsLeader ? current.leader : preferredLeader };
      },
    };
  }

  texts(): readonly string[] {
    return this.#deps.rows.partitions.map(({ current }) => publishedText(current));
  }
}
