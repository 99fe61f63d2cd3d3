/**
 * @module
 * Sends one step to all nodes in parallel, and determines the majority result.
 */

import { isNonRetryable } from "../../shared/kernel/attempts.ts";
import { orFailure, STORE_DOWN, UpstreamError } from "../../shared/kernel/errors.ts";
import { isStoreRejection } from "../../shared/redis/explain-failure.ts";
import type { LockNode, Step, StepResult } from "./lock-node.ts";

export interface TooFewNodes {
  readonly kind: "too_few_nodes";
  /** The Redis error code, if the nodes failed with a permanent error that a retry cannot fix. */
  readonly refusal?: string;
  /** The error code of a node that has responded with an error, such as `READONLY`. It ends nobody's wait. */
  readonly rejection?: string;
  /** Whether too many nodes are in a known outage. Unlike a refusal, that ends nobody's wait. */
  readonly isDown?: boolean;
}

/** Whether too few nodes responded, for a reason that a retry may fix. */
export function isTransient(result: { readonly kind: string; readonly refusal?: string }): boolean {
  return result.kind === "too_few_nodes" && result.refusal === undefined;
}

export type VoteOutcome =
  | { readonly kind: "done" }
  /** Another client holds the lock for at least `leftMs`, which is null if unknown. */
  | { readonly kind: "refused"; readonly leftMs: number | null }
  | TooFewNodes;

export interface Vote {
  /** Resolves as soon as the remaining replies cannot change the outcome. */
  readonly decision: Promise<VoteOutcome>;
  /** Resolves when every node has replied or failed. */
  readonly settled: Promise<void>;
  /** The replies and failures so far. */
  readonly results: readonly (StepResult | UpstreamError)[];
}

const majoritySize = (nodes: readonly LockNode[]) => Math.floor(nodes.length / 2) + 1;

export function vote(nodes: readonly LockNode[], step: Step): Vote {
  const majority = majoritySize(nodes);
  const replies = nodes.map((node) => orFailure(() => node.runStep(step)));
  let acceptCount = 0;
  let rejectCount = 0;
  let leftMs: number | null = null;
  const results: (StepResult | UpstreamError)[] = [];
  const decision = new Promise<VoteOutcome>((resolve, reject) => {
    const countReply = async (reply: Promise<StepResult | UpstreamError>) => {
      const result = await reply;
      results.push(result);
      if (result instanceof UpstreamError) return;
      if (result.isDone) acceptCount += 1;
      else {
        rejectCount += 1;
        if (result.leftMs !== null) leftMs = Math.min(result.leftMs, leftMs ?? result.leftMs);
      }
      if (acceptCount >= majority) resolve({ kind: "done" });
      else if (rejectCount >= majority) resolve({ kind: "refused", leftMs });
    };
    Promise.all(replies.map(countReply)).then(() => {
      const hasAllReplies = acceptCount + rejectCount === nodes.length && nodes.length > 0;
      resolve(hasAllReplies ? { kind: "refused", leftMs } : tooFewNodesResult(nodes, results));
    }, reject);
  });
  return { decision, results, settled: Promise.allSettled(replies).then(() => undefined) };
}

export interface NodeResults {
  /** The highest fencing token on any node that replied. */
  readonly highest: number;
  /** How much longer another Redlock client holds the lock on a majority of nodes, or null if no client does. */
  readonly heldForMs: number | null;
}

/**
 * Queries all nodes, and returns once a majority agrees on whether the lock is held, or every node has replied or failed.
 *
 * @param awaitRest called when a majority agrees, to give the remaining nodes more time
 */
export async function queryAll(
  nodes: readonly LockNode[],
  step: Step,
  awaitRest?: (settled: Promise<void>) => Promise<unknown>,
): Promise<NodeResults | TooFewNodes> {
  const majority = majoritySize(nodes);
  const { decision, settled, results } = vote(nodes, step);
  await decision;
  await awaitRest?.(settled);
  const replies = results.filter((reply): reply is StepResult => !(reply instanceof UpstreamError));
  if (replies.length < majority) return tooFewNodesResult(nodes, results);
  const held = replies.filter(({ isDone }) => !isDone);
  const leftMs = held.map((reply) => reply.leftMs ?? 0).sort((a, b) => b - a);
  return {
    highest: Math.max(...replies.map(({ highest }) => highest)),
    heldForMs: leftMs[majority - 1] ?? null,
  };
}

/** Reports a permanent error only if too few other nodes remain to form a majority. */
function tooFewNodesResult(nodes: readonly LockNode[], results: Vote["results"]): TooFewNodes {
  const errors = results.filter((reply) => reply instanceof UpstreamError);
  const down = errors.filter(({ storeCode }) => storeCode === STORE_DOWN);
  if (down.length >= majoritySize(nodes)) return { kind: "too_few_nodes", isDown: true };
  const permanentCodes = errors.flatMap((error) =>
    error.fault === "refused" && isNonRetryable(error) ? (error.storeCode ?? []) : [],
  );
  const [refusal] = permanentCodes;
  const canRetry = nodes.length - permanentCodes.length >= majoritySize(nodes);
  if (refusal !== undefined && !canRetry) return { kind: "too_few_nodes", refusal };
  const rejection = errors
    .filter((error) => error.storeCode !== STORE_DOWN)
    .find(isStoreRejection)?.storeCode;
  return { kind: "too_few_nodes", ...(rejection && { rejection }) };
}
