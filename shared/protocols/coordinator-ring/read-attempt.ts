/**
 * @module
 * One attempt to read a record. Without concurrent writes to the key, it takes one round trip: it fetches the record
 * from the leader and the ballot from another node in parallel. If the leader does not respond, the other nodes serve
 * the read, as long as they agree.
 */
import { WRITE_EXPIRY_MARGIN_MS } from "../../kernel/deadline.ts";
import { type Configuration, minEpochOf, nodesOf } from "./configuration.ts";
import type { KeyLocation, NodeRejection, Read, RingRecord } from "./node-interface.ts";
import { chooseFollowers, collect, type RingClient } from "./protocol-context.ts";
import { type Agreement, findAgreement, type ReadReplies } from "./read-quorum.ts";
import { settleKey } from "./recover-key.ts";
import { replicate } from "./replicate.ts";

export interface ReadOptions {
  /** Require the leader's record, instead of a record that the other nodes agree on. */
  readonly isOfLeader: boolean;
}

/** Reads under one configuration. If too few nodes have the record, first replicates it to a quorum. */
export async function readOnce(
  client: RingClient,
  configuration: Configuration,
  at: KeyLocation,
  options: ReadOptions,
): Promise<Agreement & { readonly kind: "agreed" | "stale" | "too_few" }> {
  const first = await agree(client, configuration, at, options);
  if (first.kind === "behind") return await spread(client, configuration, at, first.record);
  if (first.kind !== "unsettled") return first;
  const settled = await settleKey(client, configuration, at);
  if (settled.kind !== "settled") return settled;
  const second = await agree(client, configuration, at, options);
  if (!("record" in second) || second.record.value === null) client.map.reportDeleted(at.partition);
  if (second.kind === "behind") return await spread(client, configuration, at, second.record);
  return second.kind === "unsettled" ? { kind: "too_few" } : second;
}

async function spread(
  client: RingClient,
  configuration: Configuration,
  { partition, key }: KeyLocation,
  record: RingRecord,
): Promise<Agreement & { readonly kind: "agreed" | "stale" | "too_few" }> {
  const { deadline } = client.attempts;
  const expiresAtMs = deadline.expiresAtMs - WRITE_EXPIRY_MARGIN_MS;
  const request = {
    partition,
    epoch: configuration.epoch,
    expiresAtMs,
    records: [{ key, record }],
  };
  const outcome = await replicate(client, configuration, request);
  return outcome.kind === "held" ? { kind: "agreed", record, node: configuration.leader } : outcome;
}

/**
 * Queries as few nodes as possible, and the others only if one of those does not respond. A leader that has failed
 * recently is queried only if the other nodes do not agree.
 */
async function agree(
  client: RingClient,
  configuration: Configuration,
  { partition, key }: KeyLocation,
  { isOfLeader }: ReadOptions,
): Promise<Agreement> {
  const { leader, epoch } = configuration;
  const found = new Map<string, Read | NodeRejection>();
  const request = async (nodes: readonly string[], isWhole: boolean) => {
    const agreement = (replies: ReadReplies): Agreement => {
      const all = found.size === 0 ? replies : new Map([...found, ...replies]);
      // Only the leader's reply includes the value, so there is nothing to return without that reply.
      return isWhole || all.has(leader) ? findAgreement(configuration, all) : { kind: "too_few" };
    };
    const replies = await collect(
      client,
      { partition, nodes, failure: "silent" },
      (node) => {
        const isWanted = isWhole || node === leader;
        const minEpoch = minEpochOf(configuration, node);
        return client.nodes.read(node, {
          partition,
          epoch,
          minEpoch,
          keys: [key],
          isWhole: isWanted,
        });
      },
      (replies) => agreement(replies).kind !== "too_few",
    );
    for (const [node, reply] of replies) if (isWhole || node === leader) found.set(node, reply);
    return agreement(replies);
  };
  const others = nodesOf(configuration).slice(1);
  if (!isOfLeader && client.map.isDoubtful(leader)) {
    const agreement = await request(others, true);
    return agreement.kind === "too_few" ? await request([leader], true) : agreement;
  }
  const agreement = await request([leader, ...chooseFollowers(configuration, client)], false);
  return agreement.kind === "too_few" ? await request(others, true) : agreement;
}
