/**
 * @module
 * Linearizable reads of many keys in one round trip. Each node gets one request, with all keys that it leads, and all
 * keys for which it confirms the leader. The rules are those of a single read (`read-quorum.ts`). A key that these
 * requests cannot resolve is read individually.
 */

import { attemptWrite } from "../../kernel/attempts.ts";
import { UpstreamError } from "../../kernel/errors.ts";
import { forEachConcurrently } from "../../kernel/for-each-concurrently.ts";
import { type Configuration, hasQuorum, minEpochOf, nodesOf } from "./configuration.ts";
import { expiryState } from "./expiry.ts";
import type {
  KeyLocation,
  NodeReadReply,
  NodeRejection,
  ReadRequest,
  RingRecord,
} from "./node-interface.ts";
import { chooseFollowers, type RingClient, reportNoResponse } from "./protocol-context.ts";
import { readRecord } from "./read.ts";
import { findAgreement, newestEpoch, type ReadReplies, recordsOf } from "./read-quorum.ts";

/** The record of each key, or the error that prevented reading it. */
export type RecordsByLocation = ReadonlyMap<KeyLocation, RingRecord | UpstreamError>;

/** The later rounds route around a node that did not respond, and follow the leaders that have replaced it. */
const ROUNDS_MAX = 3;
/** Maximum number of concurrent single-key reads. */
const SINGLE_READ_CONCURRENCY = 6;

/**
 * Reads the newest acknowledged record of each key.
 * @param bytesMax Once the values from one node total this many bytes, the rest are omitted (`isLeftOut`). The first
 * key's value is omitted only if this is negative, so a page of a listing always has at least one value.
 * @throws UpstreamError if there is no ring by the deadline
 */
export function readRecords(
  client: RingClient,
  places: readonly KeyLocation[],
  bytesMax: number,
): Promise<RecordsByLocation> {
  return readInRounds(client, places, { bytesMax, withAllValues: false, pick: agreedRecord });
}

/**
 * Returns the size of each key's largest value on a quorum, Infinity if it was omitted, or null if it could not be read.
 * The nodes need not agree, so no key is repaired.
 * @throws UpstreamError if there is no ring by the deadline
 */
export async function measureValues(
  client: RingClient,
  places: readonly KeyLocation[],
  bytesMax: number,
): Promise<(number | null)[]> {
  const reading = { bytesMax, withAllValues: true, pick: largestRecord };
  const found = await readInRounds(client, places, reading);
  return places.map((at) => {
    const record = found.get(at);
    return record === undefined || record instanceof UpstreamError ? null : sizeOf(record);
  });
}

const sizeOf = ({ isLeftOut, value }: RingRecord) =>
  isLeftOut ? Number.POSITIVE_INFINITY : (value?.valueBase64.length ?? 0);

function largestRecord(configuration: Configuration, replies: ReadReplies): RingRecord | null {
  const records = recordsOf(replies);
  if (!hasQuorum(configuration, (node) => records.has(node))) return null;
  return [...records.values()].reduce((a, b) => (sizeOf(b) > sizeOf(a) ? b : a));
}

interface Reading {
  readonly bytesMax: number;
  /** Whether the nodes that confirm the leader return their values too. */
  readonly withAllValues: boolean;
  /** Returns the record that the replies for a key determine, if any. */
  readonly pick: (configuration: Configuration, replies: ReadReplies) => RingRecord | null;
}

async function readInRounds(
  client: RingClient,
  places: readonly KeyLocation[],
  reading: Reading,
): Promise<RecordsByLocation> {
  const found = new Map<KeyLocation, RingRecord | UpstreamError>();
  const staleEpochs = new Map<number, number>();
  let unresolved = places;
  for (let round = 0; round < ROUNDS_MAX && unresolved.length > 0; round += 1) {
    // Parallel calls fetch the map once. A partition whose newer epoch is not published keeps its cached one.
    await Promise.allSettled([...staleEpochs].map((stale) => client.map.configurationOf(...stale)));
    staleEpochs.clear();
    const groups = await readBatch(client, unresolved, reading).catch((error: unknown) => {
      // If the deadline has passed after the first round, only the unresolved keys fail.
      if (round === 0 || !(error instanceof UpstreamError)) throw error;
      return [];
    });
    for (const group of groups) {
      for (const [at, replies] of repliesByKey(group)) {
        const record = reading.pick(group.configuration, replies);
        if (record !== null) found.set(at, record);
        else if (newestEpoch(replies) > 0) staleEpochs.set(at.partition, group.configuration.epoch);
      }
    }
    unresolved = places.filter((at) => !found.has(at));
  }
  await readIndividually(client, unresolved, { found, bytesMax: reading.bytesMax });
  return found;
}

/** The keys of one partition, and its nodes' replies for them. */
interface Group {
  readonly configuration: Configuration;
  readonly places: KeyLocation[];
  /** The leader has failed recently, so the values are read from the other nodes. */
  readonly isLeaderless: boolean;
  readonly replies: Map<string, NodeReadReply | NodeRejection>;
}

async function readBatch(
  client: RingClient,
  places: readonly KeyLocation[],
  { bytesMax, withAllValues }: Reading,
): Promise<Iterable<Group>> {
  const groups = new Map<number, Group>();
  for (const at of places) {
    const existingGroup = groups.get(at.partition);
    if (existingGroup !== undefined) existingGroup.places.push(at);
    else {
      const configuration = await fetchConfiguration(client, at.partition);
      const isLeaderless = client.map.isDoubtful(configuration.leader);
      const group = { configuration, places: [at], isLeaderless, replies: new Map() };
      groups.set(at.partition, group);
    }
  }
  const byNode = new Map<string, { readonly request: ReadRequest; readonly group: Group }[]>();
  for (const [partition, group] of groups) {
    const { configuration, places, isLeaderless } = group;
    const keys = places.map(({ key }) => key);
    const [leader = "", ...others] = nodesOf(configuration);
    const fewest = isLeaderless ? others : [leader, ...chooseFollowers(configuration, client)];
    // In a known outage, probe all nodes at once, so that the waits do not add up.
    const targets = client.isQuorumDown?.(configuration) ? [leader, ...others] : fewest;
    for (const node of targets) {
      const withValues = withAllValues || isLeaderless || node === leader;
      const requests = byNode.get(node) ?? [];
      byNode.set(node, requests);
      const minEpoch = minEpochOf(configuration, node);
      requests.push({
        request: { partition, epoch: configuration.epoch, minEpoch, keys, withValues },
        group,
      });
    }
  }
  await Promise.all(
    [...byNode].map(([node, requests]) => readFromNode(client, node, requests, bytesMax)),
  );
  return groups.values();
}

/**
 * Fetches a partition's configuration. Retries for as long as a single read does, because the ring may still be under
 * construction.
 */
async function fetchConfiguration(client: RingClient, partition: number): Promise<Configuration> {
  const { reply } = await attemptWrite("redis", client.attempts, async () => ({
    kind: "known" as const,
    configuration: await client.map.configurationOf(partition, 0),
  }));
  return reply.configuration;
}

async function readFromNode(
  client: RingClient,
  node: string,
  requests: readonly { readonly request: ReadRequest; readonly group: Group }[],
  bytesMax: number,
): Promise<void> {
  const { nodes, map } = client;
  const partition = requests[0]?.request.partition ?? 0;
  try {
    const replies = await nodes.readAll(
      node,
      requests.map(({ request }) => request),
      bytesMax,
    );
    for (const [at, reply] of replies.entries()) {
      if (reply.kind !== "absent") requests[at]?.group.replies.set(node, reply);
    }
    // One report is enough, because the coordinator then inspects all the node's partitions.
    if (replies.some(({ kind }) => kind === "absent")) map.reportFailure(partition, node, "absent");
    else map.reportResponse(partition, node);
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    reportNoResponse(client, { partition, node, failure: "silent" }, error);
  }
}

function repliesByKey(group: Group): readonly [KeyLocation, ReadReplies][] {
  const { configuration, places, isLeaderless, replies } = group;
  // Only the leader's reply includes values, unless the leader was bypassed.
  if (!isLeaderless && !replies.has(configuration.leader)) return [];
  return places.map((at, index) => {
    const keyReplies = [...replies].map(
      ([node, reply]): [string, NodeReadReply | NodeRejection] => {
        if (reply.kind !== "read") return [node, reply];
        return [node, { ...reply, records: reply.records.slice(index, index + 1) }];
      },
    );
    return [at, new Map(keyReplies)];
  });
}

/** Returns the newest acknowledged record, or null if that takes another read. */
function agreedRecord(configuration: Configuration, replies: ReadReplies): RingRecord | null {
  const agreement = findAgreement(configuration, replies);
  if (agreement.kind !== "agreed") return null;
  const { record } = agreement;
  const expiry = record.value === null ? "alive" : expiryState(record.value);
  if (expiry === "ending") return null;
  return expiry === "over" ? { ...record, value: null } : record;
}

async function readIndividually(
  client: RingClient,
  places: readonly KeyLocation[],
  { found, bytesMax }: { found: Map<KeyLocation, RingRecord | UpstreamError>; bytesMax: number },
): Promise<void> {
  const [first] = places;
  let bytes = 0;
  await forEachConcurrently(places, SINGLE_READ_CONCURRENCY, async (at) => {
    try {
      const { record } = await readRecord(client, at);
      // The first key always gets its value, even if the other reads finish before it.
      const bytesBefore = at === first ? 0 : bytes;
      found.set(at, bytesBefore > bytesMax ? withoutValue(record) : record);
      bytes += record.value?.valueBase64.length ?? 0;
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      found.set(at, error);
    }
  });
}

function withoutValue(record: RingRecord): RingRecord {
  const { value } = record;
  if (value === null) return record;
  return { ...record, value: { ...value, valueBase64: "" }, isLeftOut: true };
}
