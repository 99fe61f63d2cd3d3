/**
 * @module
 * The dependencies that a Worker injects into this protocol, and its parallel calls to several nodes.
 */

import type { Attempts, Expired } from "../../kernel/attempts.ts";
import {
  isUpstreamSubrequestLimit,
  subrequestLimitError,
  UpstreamError,
} from "../../kernel/errors.ts";
import { isFull } from "../../redis/even-if-full.ts";
import { type Configuration, hasQuorum, nodesOf } from "./configuration.ts";
import type { RingNodes } from "./node-interface.ts";

/** A node did not answer, has lost its data, has missed a write, or knows an epoch that was never published. */
export type NodeFailure = "silent" | "absent" | "behind" | "ahead";

/**
 * What a Worker reports: a failure, a node that answers again, or a record that a partition keeps of a key that is deleted or
 * will expire.
 */
export type RingNews = NodeFailure | "returned" | "deleted";

/**
 * A Worker reports a deleted record of the same partition again after this time. The coordinator removes such records
 * later than that, so it finds the ones that were not reported.
 */
export const DELETED_REPORT_MS: number = 5 * 60_000;

export interface RingMap {
  /** The configuration of a partition. Its epoch is higher than `beyond`. */
  configurationOf(partition: number, beyond: number): Promise<Configuration>;
  /** Whether the node has failed recently. Other nodes are asked first then. */
  isDoubtful(node: string): boolean;
  reportFailure(partition: number, node: string, failure: NodeFailure): void;
  /** The node has answered. The coordinator may not know yet that it has returned. */
  reportAnswer(partition: number, node: string): void;
  /** The nodes keep a record of a key that does not exist, or will not after `inMs`. The coordinator removes it later. */
  reportDeleted(partition: number, inMs?: number): void;
}

export interface RingClient {
  readonly nodes: RingNodes;
  readonly map: RingMap;
  readonly attempts: Attempts;
  /** Lets work continue after the response. */
  readonly afterReply: (work: Promise<unknown>) => void;
  /** True while the node's database rejects all commands, because of its plan or the token. Default: never. */
  readonly isUsedUp?: (node: string) => boolean;
  /** Whether this call has hit the subrequest limit of the Workers plan. Without it, the error blames the nodes. */
  readonly subrequestLimit?: { isReached: boolean };
  /** Whether a full node has rejected a part of this call. */
  readonly sizeLimit?: { isReached: boolean };
}

/** Reports a node that a call got no response from. A request that the runtime never sent says nothing about the node. */
export function reportUnanswered(
  { map, subrequestLimit, sizeLimit }: Pick<RingClient, "map" | "subrequestLimit" | "sizeLimit">,
  { partition, node, failure }: { partition: number; node: string; failure: NodeFailure },
  error: UpstreamError,
): void {
  const isUnsent = isUpstreamSubrequestLimit(error);
  if (isUnsent && subrequestLimit !== undefined) subrequestLimit.isReached = true;
  if (isFull(error) && sizeLimit !== undefined) sizeLimit.isReached = true;
  // It has missed the write all the same.
  if (!isUnsent || failure === "behind") map.reportFailure(partition, node, failure);
}

/** Why a call failed although nodes answered. It is the `storeCode` of an UpstreamError. */
export type RingFault = "STALE_EPOCH" | "NO_LEADER" | "TOO_FEW_REPLICAS" | "TOO_MANY_OPS";

export function ringError(fault: RingFault, outcome: UpstreamError["outcome"]): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault: "refused", storeCode: fault, outcome });
}

/**
 * The error of a call that too few nodes have answered. No retry helps after the subrequest limit, or while the plans of
 * their databases are used up.
 */
export function unanswered(
  { isUsedUp = () => false, subrequestLimit }: Pick<RingClient, "isUsedUp" | "subrequestLimit">,
  configuration: Configuration,
  failure: { readonly storeCode: RingFault; readonly outcome: UpstreamError["outcome"] },
): UpstreamError {
  if (subrequestLimit?.isReached) return subrequestLimitError("redis", failure.outcome);
  const isHopeless =
    nodesOf(configuration).some(isUsedUp) && !hasQuorum(configuration, (node) => !isUsedUp(node));
  const fault = isHopeless ? "circuit_open" : "refused";
  return new UpstreamError({ dependency: "redis", fault, ...failure });
}

export interface CallTargets {
  readonly partition: number;
  readonly nodes: readonly string[];
  /** How a node that does not answer is reported. */
  readonly failure: NodeFailure;
}

/**
 * Asks all nodes at once. Returns as soon as the answers are enough, or all have come. Nodes that fail or have lost their
 * data are left out.
 */
export async function collect<Reply extends { readonly kind: string }>(
  client: Pick<RingClient, "map" | "afterReply" | "subrequestLimit" | "sizeLimit">,
  { partition, nodes, failure }: CallTargets,
  ask: (node: string) => Promise<Reply>,
  isEnough: (replies: ReadonlyMap<string, Reply>) => boolean,
): Promise<ReadonlyMap<string, Reply>> {
  const { map, afterReply } = client;
  const replies = new Map<string, Reply>();
  return await new Promise((resolve, reject) => {
    let waiting = nodes.length;
    let isDone = waiting === 0;
    if (isDone) resolve(replies);
    const look = async (node: string) => {
      try {
        const reply = await ask(node);
        if (reply.kind === "absent") {
          map.reportFailure(partition, node, "absent");
          // If this isolate has an outdated address, the coordinator finds the node intact. It still lacks the write.
          if (failure === "behind") map.reportFailure(partition, node, failure);
        } else {
          map.reportAnswer(partition, node);
          if (!isDone) replies.set(node, reply);
        }
      } catch (error) {
        if (!(error instanceof UpstreamError)) return reject(error);
        reportUnanswered(client, { partition, node, failure }, error);
      }
      waiting -= 1;
      if (isDone || (waiting > 0 && !isEnough(replies))) return;
      isDone = true;
      resolve(replies);
      if (waiting > 0) afterReply(all);
    };
    const all = Promise.all(nodes.map(look));
  });
}

/** The fewest nodes that are a quorum together with the leader. Nodes that have failed recently come last. */
export function companionsOf(
  configuration: Configuration,
  { map, attempts }: Pick<RingClient, "map" | "attempts">,
): readonly string[] {
  const { leader, holders, members } = configuration;
  const others = nodesOf(configuration).slice(1);
  const first = Math.floor(attempts.random() * others.length);
  const turned = [...others.slice(first), ...others.slice(0, first)];
  const isHalf = (node: string) => !(holders.includes(node) && members.includes(node));
  const cost = (node: string) => (map.isDoubtful(node) ? 2 : 0) + (isHalf(node) ? 1 : 0);
  const chosen = new Set([leader]);
  for (const node of turned.toSorted((a, b) => cost(a) - cost(b))) {
    if (hasQuorum(configuration, (one) => chosen.has(one))) break;
    chosen.add(node);
  }
  chosen.delete(leader);
  return [...chosen];
}

/** Sends a call with an expiry. If the node refuses because its clock is ahead, sends it again with the time of that clock. */
export async function onNodeClock<Reply extends { readonly kind: string }>(
  { clock }: Pick<Attempts, "clock">,
  expiresAtMs: number,
  send: (expiresAtMs: number) => Promise<Reply | Expired>,
): Promise<Reply> {
  const reply = await send(expiresAtMs);
  if (!isExpired(reply)) return reply;
  if (clock() < expiresAtMs) {
    const again = await send(expiresAtMs + reply.storeNowMs - clock());
    if (!isExpired(again)) return again;
  }
  throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "not_applied" });
}

function isExpired(reply: { readonly kind: string }): reply is Expired {
  return reply.kind === "expired";
}
