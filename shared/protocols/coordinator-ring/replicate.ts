import { orNull } from "../../kernel/errors.ts";
import { type Configuration, hasQuorum, minEpochOf, nodesOf } from "./configuration.ts";
import { isTrimDue } from "./lineage.ts";
import type { RecordsRequest, RingNodes, TrimRequest } from "./node-interface.ts";
import { collectReplies, type RingClient, sendWithSkewRetry } from "./protocol-context.ts";
import { newestEpoch } from "./read-quorum.ts";

type Replies = ReadonlyMap<string, { readonly kind: string }>;

/**
 * Replicates the leader's records to the other nodes. Returns as soon as a quorum has them, and slower nodes receive
 * them later. After `too_few`, some nodes may have the records, and all of them may still receive them.
 */
export async function replicate(
  client: RingClient,
  configuration: Configuration,
  request: RecordsRequest,
): Promise<
  | { readonly kind: "held" }
  | { readonly kind: "stale"; readonly epoch: number }
  | { readonly kind: "too_few" }
> {
  const { partition, expiresAtMs } = request;
  const [leader, ...others] = nodesOf(configuration);
  const isHeld = (replies: Replies) =>
    hasQuorum(configuration, (node) => node === leader || replies.get(node)?.kind === "held");
  const isDecided = (replies: Replies) => isHeld(replies) || newestEpoch(replies) > 0;
  const send = async (node: string) => {
    const minEpoch = minEpochOf(configuration, node);
    const reply = await sendWithSkewRetry(client.attempts, expiresAtMs, (expiresAtMs) =>
      client.nodes.accept(node, {
        ...request,
        minEpoch,
        expiresAtMs,
        isDeletion: client.isDeletion,
      }),
    );
    if (reply.kind === "forked") client.map.reportRollback(partition, configuration);
    return reply;
  };
  const sendTo = (nodes: readonly string[]) =>
    collectReplies(client, { partition, nodes, failure: "behind" }, send, isDecided);
  const skipped = others.filter((node) => client.isSkippable?.(node));
  let replies = await sendTo(others.filter((node) => !skipped.includes(node)));
  if (!isDecided(replies)) replies = new Map([...replies, ...(await sendTo(skipped))]);
  else for (const node of skipped) client.map.reportFailure(partition, node, "behind");
  const epoch = newestEpoch(replies);
  if (epoch > 0) return { kind: "stale", epoch };
  if (!isHeld(replies)) return { kind: "too_few" };
  for (const { key, record } of request.records) {
    if (!isTrimDue(record)) continue;
    const trim = (nodes: RingNodes) =>
      trimLineage(nodes, configuration, { partition, key, ballot: record.ballot });
    if (client.inBackground === undefined) client.afterReply(trim(client.nodes));
    else client.inBackground(trim);
  }
  return { kind: "held" };
}

/** Tells the leader that a quorum has accepted a record. A failure is ignored, because a later write trims again. */
export async function trimLineage(
  nodes: RingNodes,
  { leader }: Configuration,
  request: TrimRequest,
): Promise<void> {
  await orNull(() => nodes.trim(leader, request));
}
