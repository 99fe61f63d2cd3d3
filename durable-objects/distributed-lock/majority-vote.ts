/**
 * @module
 * Sends one step to all nodes in parallel, and determines the majority result.
 */
import { isFinal } from "../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { LockNode, Step, Stepped } from "./lock-node.ts";

export interface TooFewNodes {
  readonly kind: "too_few_nodes";
  /** The Redis error code, if the nodes failed with a permanent error that a retry cannot fix. */
  readonly refusal?: string;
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
}

const majorityOf = (nodes: readonly LockNode[]) => Math.floor(nodes.length / 2) + 1;

export function vote(nodes: readonly LockNode[], step: Step, endsAtMs: number): Vote {
  const majority = majorityOf(nodes);
  const answers = nodes.map((node) => answerOf(node, step, endsAtMs));
  let done = 0;
  let refused = 0;
  let leftMs: number | null = null;
  const errors: UpstreamError[] = [];
  const decision = new Promise<VoteOutcome>((resolve, reject) => {
    const count = async (answer: Promise<Stepped | UpstreamError>) => {
      const stepped = await answer;
      if (stepped instanceof UpstreamError) errors.push(stepped);
      else if (stepped.isDone) done += 1;
      else {
        refused += 1;
        if (stepped.leftMs !== null) leftMs = Math.min(stepped.leftMs, leftMs ?? stepped.leftMs);
      }
      if (done >= majority) resolve({ kind: "done" });
      else if (refused >= majority) resolve({ kind: "refused", leftMs });
    };
    Promise.all(answers.map(count)).then(() => {
      const isAnswered = done + refused === nodes.length && nodes.length > 0;
      resolve(isAnswered ? { kind: "refused", leftMs } : tooFew(nodes, errors));
    }, reject);
  });
  return { decision, settled: Promise.allSettled(answers).then(() => undefined) };
}

export interface NodeResults {
  /** The highest fencing token on any node that replied. */
  readonly highest: number;
  /** How much longer another Redlock client holds the lock on a majority of nodes, or null if no client does. */
  readonly heldForMs: number | null;
}

/** Queries all nodes, and waits for every reply. */
export async function queryAll(
  nodes: readonly LockNode[],
  step: Step,
  endsAtMs: number,
): Promise<NodeResults | TooFewNodes> {
  const majority = majorityOf(nodes);
  const all = await Promise.all(nodes.map((node) => answerOf(node, step, endsAtMs)));
  const errors = all.filter((answer) => answer instanceof UpstreamError);
  const answers = all.filter((answer): answer is Stepped => !(answer instanceof UpstreamError));
  if (answers.length < majority) return tooFew(nodes, errors);
  const held = answers.filter(({ isDone }) => !isDone);
  const leftMs = held.map((answer) => answer.leftMs ?? 0).sort((a, b) => b - a);
  return {
    highest: Math.max(...answers.map(({ highest }) => highest)),
    heldForMs: leftMs[majority - 1] ?? null,
  };
}

/** Reports a permanent error only if too few other nodes remain to form a majority. */
function tooFew(nodes: readonly LockNode[], errors: readonly UpstreamError[]): TooFewNodes {
  const refusals = errors.flatMap((error) => (isFinal(error) ? (error.storeCode ?? []) : []));
  const [refusal] = refusals;
  const mayHelp = nodes.length - refusals.length >= majorityOf(nodes);
  return { kind: "too_few_nodes", ...(refusal === undefined || mayHelp ? {} : { refusal }) };
}

async function answerOf(
  node: LockNode,
  step: Step,
  endsAtMs: number,
): Promise<Stepped | UpstreamError> {
  try {
    return await node.runStep(step, endsAtMs);
  } catch (error) {
    if (error instanceof UpstreamError) return error;
    throw error;
  }
}
