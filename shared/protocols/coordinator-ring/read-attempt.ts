/**
 * @module
 * One attempt to read a record. Without concurrent writes to the key, it takes one round trip: it fetches the record
 * from the leader and the ballot from another node in parallel. If the leader does not respond, the other nodes serve
 * the read, as long as they agree. If the other node is ahead, the leader is queried a second time.
 */
import { WRITE_EXPIRY_MARGIN_MS } from "../../kernel/deadline.ts";
import { type Configuration, minEpochOf, nodesOf } from "./configuration.ts";
import { hasLost } from "./lineage.ts";
import type { KeyLocation, NodeReadReply, NodeRejection, RingRecord } from "./node-interface.ts";
import { chooseFollowers, collectReplies, type RingClient } from "./protocol-context.ts";
import {
  type Agreement,
  findAgreement,
  newestEpoch,
  type ReadReplies,
  recordsOf,
} from "./read-quorum.ts";
import { settleKey } from "./recover-key.ts";
import { replicate } from "./replicate.ts";

export interface ReadOptions {
  /** Require the leader's record, instead of a record that the other nodes agree on. */
  readonly isOfLeader: boolean;
}

type ReadOutcome = Agreement & { readonly kind: "agreed" | "stale" | "too_few" };

/** Reads under one configuration. If too few nodes have the record, first replicates it to a quorum. */
export async function readOnce(
  client: RingClient,
  configuration: Configuration,
  location: KeyLocation,
  options: ReadOptions,
): Promise<ReadOutcome> {
  const first = await queryForAgreement(client, configuration, location, options);
  if (first.kind !== "unsettled") return await completeRead(client, configuration, location, first);
  const settled = await settleKey(client, configuration, location);
  if (settled.kind !== "settled") return settled;
  const second = await queryForAgreement(client, configuration, location, options);
  if (!("record" in second) || second.record.value === null)
    client.map.reportDeleted(location.partition);
  return await completeRead(client, configuration, location, second);
}

async function completeRead(
  client: RingClient,
  configuration: Configuration,
  location: KeyLocation,
  agreement: Agreement,
): Promise<ReadOutcome> {
  switch (agreement.kind) {
    case "behind":
      return await writeBack(client, configuration, location, agreement.record);
    case "ahead":
      return await recheckLeader(client, configuration, location, agreement);
    case "unsettled":
      return { kind: "too_few" };
    default:
      return agreement;
  }
}

/** The leader has every ballot before a follower does. If it still lacks one that a follower had, it has lost it. */
async function recheckLeader(
  client: RingClient,
  configuration: Configuration,
  { partition, key }: KeyLocation,
  { record, ballots }: Agreement & { readonly kind: "ahead" },
): Promise<ReadOutcome> {
  const { leader, epoch } = configuration;
  const minEpoch = minEpochOf(configuration, leader);
  const replies = await collectReplies(
    client,
    { partition, nodes: [leader], failure: "silent" },
    () => client.nodes.read(leader, { partition, epoch, minEpoch, keys: [key], withValues: false }),
    () => true,
  );
  const newerEpoch = newestEpoch(replies);
  if (newerEpoch > 0) return { kind: "stale", epoch: newerEpoch };
  const latest = recordsOf(replies).get(leader);
  if (latest === undefined) return { kind: "too_few" };
  if (!ballots.some((ballot) => hasLost(latest, ballot)))
    return { kind: "agreed", record, node: leader };
  client.map.reportRollback(partition, configuration);
  return { kind: "too_few" };
}

async function writeBack(
  client: RingClient,
  configuration: Configuration,
  { partition, key }: KeyLocation,
  record: RingRecord,
): Promise<ReadOutcome> {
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
async function queryForAgreement(
  client: RingClient,
  configuration: Configuration,
  { partition, key }: KeyLocation,
  { isOfLeader }: ReadOptions,
): Promise<Agreement> {
  const { leader, epoch } = configuration;
  const fullReplies = new Map<string, NodeReadReply | NodeRejection>();
  const request = async (nodes: readonly string[], withValues: boolean) => {
    const agreement = (replies: ReadReplies): Agreement => {
      const all = fullReplies.size === 0 ? replies : new Map([...fullReplies, ...replies]);
      // Only the leader's reply includes the value, so there is nothing to return without that reply.
      return withValues || all.has(leader)
        ? findAgreement(configuration, all)
        : { kind: "too_few" };
    };
    const replies = await collectReplies(
      client,
      { partition, nodes, failure: "silent" },
      (node) => {
        const needsValue = withValues || node === leader;
        const minEpoch = minEpochOf(configuration, node);
        return client.nodes.read(node, {
          partition,
          epoch,
          minEpoch,
          keys: [key],
          withValues: needsValue,
        });
      },
      (replies) => agreement(replies).kind !== "too_few",
    );
    for (const [node, reply] of replies)
      if (withValues || node === leader) fullReplies.set(node, reply);
    return agreement(replies);
  };
  const followers = nodesOf(configuration).slice(1);
  // In a known outage, query all nodes at once, so that the waits do not add up.
  if (!isOfLeader && client.isQuorumDown?.(configuration))
    return await request([leader, ...followers], true);
  if (!isOfLeader && client.map.isDoubtful(leader)) {
    const agreement = await request(followers, true);
    return agreement.kind === "too_few" ? await request([leader], true) : agreement;
  }
  const agreement = await request([leader, ...chooseFollowers(configuration, client)], false);
  return agreement.kind === "too_few" ? await request(followers, true) : agreement;
}
