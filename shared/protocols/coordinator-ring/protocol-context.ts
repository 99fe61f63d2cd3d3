/**
 * @module
 * The dependencies that a Worker injects into this protocol, and its parallel calls to several nodes.
 */

import { type Attempts, type Expired, isExpired } from "../../kernel/attempts.ts";
import {
  isUpstreamSubrequestLimit,
  subrequestLimitError,
  UpstreamError,
} from "../../kernel/errors.ts";
import { isFull } from "../../redis/even-if-full.ts";
import { isStoreRejection } from "../../redis/explain-failure.ts";
import { type Configuration, hasQuorum, isClosed, nodesOf } from "./configuration.ts";
import type { RingNodes } from "./node-interface.ts";

/**
 * Why a Worker reports a node: it did not respond (`silent`), has lost its data (`absent`), has missed a write
 * (`behind`), or has promised an epoch that was never published (`ahead`).
 */
export type NodeFailure = "silent" | "absent" | "behind" | "ahead";

/**
 * What a Worker reports to the coordinator: a node failure, a node that responds again, a leader that has lost its last
 * writes, or a key that was deleted or will expire.
 */
export type RingReportKind = NodeFailure | "returned" | "rollback" | "deleted";

export interface ReportDetails {
  /** For `deleted`: the time until the key expires. Omitted if the key is already gone or expires soon. */
  readonly inMs?: number;
  /** For `rollback`: the epoch in which it was detected. */
  readonly epoch?: number;
}

/**
 * Minimum interval between a Worker's reports of tombstones in one partition. The coordinator waits longer than this
 * before it sweeps, so it also finds the tombstones that were not reported.
 */
export const DELETION_REPORT_INTERVAL_MS: number = 5 * 60_000;

export interface RingMap {
  /** Returns a configuration of the partition whose epoch is higher than `staleEpoch`. */
  configurationOf(partition: number, staleEpoch: number): Promise<Configuration>;
  /** Whether the node has failed recently, in which case other nodes are queried first. */
  isDoubtful(node: string): boolean;
  reportFailure(partition: number, node: string, failure: NodeFailure): void;
  /** Reports that a node has responded, in case the coordinator still considers it down. */
  reportResponse(partition: number, node: string): void;
  /** Reports that the leader of this configuration has lost its last writes, so that a new epoch recovers them. */
  reportRollback(partition: number, configuration: Configuration): void;
  /** Reports a key that was deleted or expires in `inMs`, so that the coordinator removes its record later. */
  reportDeleted(partition: number, inMs?: number): void;
}

export interface RingClient {
  readonly nodes: RingNodes;
  readonly map: RingMap;
  readonly attempts: Attempts;
  /** Lets work continue after the response. */
  readonly afterReply: (work: Promise<unknown>) => void;
  /** Calls nodes in the background, outside the request's deadline and round trips. Defaults to `afterReply`. */
  readonly inBackground?: (work: (nodes: RingNodes) => Promise<unknown>) => void;
  /**
   * Whether the node's database currently rejects all commands, because its plan's quota is exhausted or its token is
   * invalid. Defaults to false.
   */
  readonly isUsedUp?: (node: string) => boolean;
  /** Whether the node hangs, so that it gets a write only if the others are not enough. Defaults to false. */
  readonly isSkippable?: (node: string) => boolean;
  /** Whether too many of these nodes were already down when the call began. Defaults to false. */
  readonly isQuorumDown?: (configuration: Configuration) => boolean;
  /**
   * Records whether this call has hit the subrequest limit of the Workers plan. If this field is absent, the error is
   * attributed to the nodes.
   */
  readonly subrequestLimit?: { isReached: boolean };
  /** Records the error with which a node's database has rejected part of this call. Set by `withRejectionAsCause`. */
  readonly rejection?: { error?: UpstreamError };
  /** Whether the call deletes a key, which must also work on full nodes. */
  readonly isDeletion?: boolean;
}

/**
 * Reports a node that did not respond to a call. A request that the runtime never sent does not count as a node
 * failure.
 */
export function reportNoResponse(
  { map, subrequestLimit, rejection }: Pick<RingClient, "map" | "subrequestLimit" | "rejection">,
  { partition, node, failure }: { partition: number; node: string; failure: NodeFailure },
  error: UpstreamError,
): void {
  const isUnsent = isUpstreamSubrequestLimit(error);
  if (isUnsent && subrequestLimit !== undefined) subrequestLimit.isReached = true;
  if (rejection !== undefined && isStoreRejection(error) && !isFull(rejection.error))
    rejection.error = error;
  // Even if the request was never sent, the node has missed the write.
  if (!isUnsent || failure === "behind") map.reportFailure(partition, node, failure);
}

/**
 * Runs a call. If it fails after a node's database has rejected it, that rejection becomes the `cause` of its error.
 * Nothing is thrown earlier, because another node may take over before the deadline.
 */
export async function withRejectionAsCause<Result>(
  client: RingClient,
  call: (client: RingClient) => Promise<Result>,
): Promise<Result> {
  const rejection: RingClient["rejection"] = {};
  try {
    return await call({ ...client, rejection });
  } catch (error) {
    if (!(error instanceof UpstreamError) || rejection.error === undefined) throw error;
    // A copy, because calls can share an error.
    throw Object.assign(error.withOutcome(error.outcome), { cause: rejection.error });
  }
}

/** Why a call failed although some nodes responded. Used as the `storeCode` of an UpstreamError. */
export type RingFault =
  "STALE_EPOCH" | "NO_LEADER" | "TOO_FEW_REPLICAS" | "CLOSED" | "TOO_MANY_OPS";

export function ringError(fault: RingFault, outcome: UpstreamError["outcome"]): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault: "refused", storeCode: fault, outcome });
}

/**
 * Builds the error for a call to which too few nodes responded. The error is not retryable after the subrequest limit,
 * or while too many databases are down or have exhausted their plans.
 */
export function noQuorumError(
  {
    isUsedUp = () => false,
    isQuorumDown,
    subrequestLimit,
  }: Pick<RingClient, "isUsedUp" | "isQuorumDown" | "subrequestLimit">,
  configuration: Configuration,
  failure: { readonly storeCode: RingFault; readonly outcome: UpstreamError["outcome"] },
): UpstreamError {
  if (subrequestLimit?.isReached) return subrequestLimitError("redis", failure.outcome);
  if (isClosed(configuration)) return ringError("CLOSED", failure.outcome);
  const isQuorumExhausted =
    nodesOf(configuration).some(isUsedUp) && !hasQuorum(configuration, (node) => !isUsedUp(node));
  const fault = isQuorumExhausted || isQuorumDown?.(configuration) ? "circuit_open" : "refused";
  return new UpstreamError({ dependency: "redis", fault, ...failure });
}

export interface CallTargets {
  readonly partition: number;
  readonly nodes: readonly string[];
  /** The failure to report for a node that does not respond. */
  readonly failure: NodeFailure;
}

/**
 * Calls all nodes in parallel. Returns as soon as `isEnough` accepts the replies, or all calls have ended. Nodes that
 * fail or have lost their data are omitted.
 */
export async function collectReplies<Reply extends { readonly kind: string }>(
  client: Pick<RingClient, "map" | "afterReply" | "subrequestLimit" | "rejection">,
  { partition, nodes, failure }: CallTargets,
  call: (node: string) => Promise<Reply>,
  isEnough: (replies: ReadonlyMap<string, Reply>) => boolean,
): Promise<ReadonlyMap<string, Reply>> {
  const { map, afterReply } = client;
  const replies = new Map<string, Reply>();
  return await new Promise((resolve, reject) => {
    let pendingCount = nodes.length;
    let isDone = pendingCount === 0;
    if (isDone) resolve(replies);
    const callNode = async (node: string) => {
      try {
        const reply = await call(node);
        if (reply.kind === "absent") {
          map.reportFailure(partition, node, "absent");
          // If this isolate has an outdated address, the coordinator will find the node intact, so report the missed
          // write as well.
          if (failure === "behind") map.reportFailure(partition, node, failure);
        } else {
          map.reportResponse(partition, node);
          if (!isDone) replies.set(node, reply);
        }
      } catch (error) {
        if (!(error instanceof UpstreamError)) return reject(error);
        reportNoResponse(client, { partition, node, failure }, error);
      }
      pendingCount -= 1;
      if (isDone || (pendingCount > 0 && !isEnough(replies))) return;
      isDone = true;
      resolve(replies);
      if (pendingCount > 0) afterReply(allCalls);
    };
    const allCalls = Promise.all(nodes.map(callNode));
  });
}

/** Chooses the fewest nodes that form a quorum with the leader. Nodes that have failed recently are chosen last. */
export function chooseFollowers(
  configuration: Configuration,
  { map, attempts }: Pick<RingClient, "map" | "attempts">,
): readonly string[] {
  const { leader, holders, members } = configuration;
  const followers = nodesOf(configuration).slice(1);
  const first = Math.floor(attempts.random() * followers.length);
  const rotated = [...followers.slice(first), ...followers.slice(0, first)];
  const isInOneSet = (node: string) => !(holders.includes(node) && members.includes(node));
  const cost = (node: string) => (map.isDoubtful(node) ? 2 : 0) + (isInOneSet(node) ? 1 : 0);
  const chosen = new Set([leader]);
  for (const node of rotated.toSorted((a, b) => cost(a) - cost(b))) {
    if (hasQuorum(configuration, (candidate) => chosen.has(candidate))) break;
    chosen.add(node);
  }
  chosen.delete(leader);
  return [...chosen];
}

/**
 * Sends a call with an expiry time. If the node rejects it because the node's clock is ahead, resends it with the
 * expiry adjusted to that clock.
 */
export async function sendWithSkewRetry<Reply extends { readonly kind: string }>(
  { clock }: Pick<Attempts, "clock">,
  expiresAtMs: number,
  send: (expiresAtMs: number) => Promise<Reply | Expired>,
): Promise<Reply> {
  const reply = await send(expiresAtMs);
  if (!isExpired(reply)) return reply;
  if (clock() < expiresAtMs) {
    const retried = await send(expiresAtMs + reply.storeNowMs - clock());
    if (!isExpired(retried)) return retried;
  }
  throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "not_applied" });
}
