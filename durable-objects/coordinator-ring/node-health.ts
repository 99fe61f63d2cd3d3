/**
 * @module
 * Probes the nodes for liveness and data loss, and stores the results.
 */

import { orFailure, orNull, UpstreamError } from "../../shared/kernel/errors.ts";
import {
  minEpochOf,
  nodesOf,
  QUORUM,
} from "../../shared/protocols/coordinator-ring/configuration.ts";
import { isFull } from "../../shared/redis/even-if-full.ts";
import type { Failures } from "../../shared/redis/explain-failure.ts";
import { applyProbe, nodeTimeoutMs } from "./failure-detector.ts";
import type { CoordinatorDeps } from "./lifecycle.ts";
import { inspectNode } from "./maintenance-round.ts";
import { createLedger } from "./ring-rows.ts";

/** A round probes the nodes if the last probe is at least this old. */
export const PROBE_INTERVAL_MS = 1_000;

/** Stands in for the error of a node that is stored as down, and has not failed a probe since the object woke. */
const NOT_PROBED = /* @__PURE__ */ new UpstreamError({
  dependency: "redis",
  fault: "unreachable",
  outcome: "not_applied",
});

type HealthDeps = Pick<CoordinatorDeps, "rows" | "nodes" | "clock" | "expectedMs">;

export class NodeHealthMonitor {
  readonly #deps: HealthDeps;
  /** Why each node failed its last probe. */
  readonly #errors = new Map<string, UpstreamError>();
  #probedAtMs = 0;
  #epochsCheckedAtMs = 0;
  #pendingProbe: Promise<boolean> | null = null;

  constructor(deps: HealthDeps) {
    this.#deps = deps;
  }

  members(): readonly string[] {
    return [...new Set(this.#deps.rows.metadata.assignment.flat())].sort();
  }

  /** Returns the members, plus any other node that still serves a partition. */
  serving(): readonly string[] {
    const others = this.#deps.rows.partitions.flatMap(({ current }) => nodesOf(current));
    return [...new Set([...this.members(), ...others])];
  }

  down(): readonly string[] {
    return this.#monitoredNodes().filter((node) => this.#deps.rows.node(node).state === "down");
  }

  /** Returns the nodes that are down, with their errors. */
  failures(): Failures {
    return new Map(this.down().map((node) => [node, this.#errors.get(node) ?? NOT_PROBED]));
  }

  /** Why each node failed its last probe, even if it does not count as down yet. */
  errors(): Failures {
    return this.#errors;
  }

  /** Whether the node failed its last probe only because it is full. A full node can still delete data. */
  isFull(node: string): boolean {
    return isFull(this.#errors.get(node));
  }

  /**
   * Returns the nodes to probe. This includes nodes that have left but still store data of a partition, although no
   * operation waits for such a node while it is down.
   */
  #monitoredNodes(): readonly string[] {
    const former = this.#deps.rows.partitions.flatMap(({ leftovers }) => leftovers);
    return [...new Set([...this.serving(), ...former])];
  }

  isInDoubt(): boolean {
    return this.#monitoredNodes().some((node) => this.#deps.rows.node(node).contrary > 0);
  }

  /** The timeout of one call to a node. */
  timeoutMs(): number {
    const { rows, expectedMs = () => 0 } = this.#deps;
    const members = this.members();
    const alive = members.map((node) => rows.node(node)).filter(({ state }) => state === "alive");
    // If most nodes slow down at once, all their probes time out, and only late responses reveal the new latency.
    const isMostlyAlive = alive.length >= QUORUM && 2 * alive.length >= members.length;
    return nodeTimeoutMs(
      alive.flatMap(({ probeMs }) => probeMs ?? []),
      isMostlyAlive ? 0 : Math.max(0, ...members.map(expectedMs)),
    );
  }

  /** Forces the next `probe` to query the nodes, even if their last results are fresh. */
  distrust(): void {
    this.#probedAtMs = 0;
  }

  /** Probes the nodes unless their last results are fresh. Returns whether a node must be probed again soon. */
  async probe(maxAgeMs = PROBE_INTERVAL_MS): Promise<boolean> {
    const isFresh = this.#deps.clock() - this.#probedAtMs < maxAgeMs;
    if (this.#pendingProbe === null && isFresh && !this.isInDoubt()) return false;
    // Concurrent callers share one probe, so that two simultaneous failures do not count as two in a row.
    this.#pendingProbe ??= this.#probe().finally(() => {
      this.#pendingProbe = null;
    });
    return await this.#pendingProbe;
  }

  async #probe(): Promise<boolean> {
    const { rows, clock } = this.#deps;
    const startedAtMs = clock();
    this.#probedAtMs = startedAtMs;
    const timeoutMs = this.timeoutMs();
    const probeResults = await Promise.all(
      this.#monitoredNodes().map(async (node) => {
        const error = await orFailure(() => this.#checkIdentity(node));
        if (error instanceof UpstreamError) this.#errors.set(node, error);
        else this.#errors.delete(node);
        const fault = this.#errors.get(node)?.message ?? null;
        return { node, fault, hasResponded: fault === null, endedAtMs: clock() };
      }),
    );
    const members = this.members();
    const expected = probeResults.filter(
      ({ node }) => members.includes(node) && rows.node(node).state !== "down",
    );
    const respondedCount = expected.filter(({ hasResponded }) => hasResponded).length;
    const didMostRespond = respondedCount >= QUORUM && 2 * respondedCount >= expected.length;
    for (const { node, fault, ...round } of probeResults) {
      const before = rows.node(node);
      const probe = { ...round, startedAtMs, timeoutMs, didMostRespond };
      const after = { ...before, ...applyProbe(before, probe) };
      rows.saveNode(node, after);
      if (after.state === before.state) continue;
      const detail = `was ${before.state}${fault === null ? "" : ` (${fault})`}`;
      rows.log({ at: round.endedAtMs, kind: after.state, node, partition: null, detail });
    }
    return this.isInDoubt() && didMostRespond;
  }

  /**
   * Inspects the nodes that were restored from a backup, unless the last check is fresh. A probe misses them, because a
   * backup includes the node's identity.
   */
  async findRestored(maxAgeMs: number): Promise<void> {
    const { rows, clock } = this.#deps;
    if (clock() - this.#epochsCheckedAtMs < maxAgeMs) return;
    this.#epochsCheckedAtMs = clock();
    const alive = this.serving().filter((node) => rows.node(node).state === "alive");
    await Promise.all(alive.map((node) => orNull(() => this.#checkLatestPromise(node))));
  }

  /** Reads a single partition, because a backup that lacks any of the node's promises also lacks the latest. */
  async #checkLatestPromise(node: string): Promise<void> {
    const { rows, nodes, clock } = this.#deps;
    const [latest] = rows.partitions
      .filter(({ current, emptied }) => nodesOf(current).includes(node) && !emptied.includes(node))
      .sort((a, b) => minEpochOf(b.current, node) - minEpochOf(a.current, node));
    if (latest === undefined) return;
    const [status] = await nodes.partitionStatus(node, [latest.partition]);
    if (status && status.promised >= minEpochOf(latest.current, node)) return;
    await inspectNode({ ledger: createLedger(rows, clock), nodes }, node);
  }

  /** Reads the node's identity. If it has changed, the node may have lost its data. */
  async #checkIdentity(node: string): Promise<void> {
    const { rows, nodes, clock } = this.#deps;
    const identity = await nodes.identity(node);
    const text = identity === null ? "none" : `${identity.nonce} ${identity.createdAt}`;
    if (rows.node(node).identity === text) return;
    await inspectNode({ ledger: createLedger(rows, clock), nodes }, node);
    rows.saveNode(node, { ...rows.node(node), identity: text });
  }
}
