import { type Configuration, hasQuorum, minEpochOf, nodesOf } from "./configuration.ts";
import type { RecordsRequest } from "./node-interface.ts";
import { collectReplies, type RingClient, sendWithSkewRetry } from "./protocol-context.ts";
import { newestEpoch } from "./read-quorum.ts";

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
  const isHeld = (replies: ReadonlyMap<string, { readonly kind: string }>) =>
    hasQuorum(configuration, (node) => node === leader || replies.get(node)?.kind === "held");
  const replies = await collectReplies(
    client,
    { partition, nodes: others, failure: "behind" },
    (node) =>
      sendWithSkewRetry(client.attempts, expiresAtMs, (expiresAtMs) =>
        client.nodes.accept(node, {
          ...request,
          minEpoch: minEpochOf(configuration, node),
          expiresAtMs,
        }),
      ),
    (replies) => isHeld(replies) || newestEpoch(replies) > 0,
  );
  const epoch = newestEpoch(replies);
  if (epoch > 0) return { kind: "stale", epoch };
  return { kind: isHeld(replies) ? "held" : "too_few" };
}
