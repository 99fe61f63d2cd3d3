/**
 * @module
 * The calls that Workers and the coordinator make to the nodes. `redis/` implements them as scripts, and tests use a
 * model.
 *
 * For each partition, a node stores the highest epoch that it has seen (its *promise*) and rejects lower epochs. A node
 * without a promise for a partition rejects every call, because it may have lost a promise together with its data. A
 * database whose promise is below the call's `minEpoch` also rejects the call, because another database has replaced
 * it.
 *
 * Every call may be sent twice. A call that changes records has an expiry time, after which the node rejects it, by the
 * node's own clock.
 */
import type { Expired } from "../../kernel/attempts.ts";
import type { ConditionalWrite } from "../records/write-conditions.ts";
import type { Content, RecordWritten, StoredRecord } from "../records/write-types.ts";
import type { Ballot } from "./ballot.ts";
import type { Configuration } from "./configuration.ts";
import type { Ordered } from "./lineage.ts";

export interface RingKey {
  readonly tenant: string;
  readonly key: string;
}

export interface KeyLocation {
  readonly partition: number;
  readonly key: RingKey;
}

/** What a node stores under a key. */
export interface RingRecord extends Ordered {
  /** Null if the key is deleted or never existed. */
  readonly value: StoredRecord | null;
  /** The record's recent writes, used to detect retries (`opsText`). */
  readonly ops: string;
  /** When the record got its ballot, by the leader's clock. */
  readonly atMs: number;
  /** See `Listed.endsAtMs`. Set only on records that were read without their values (`ReadRequest.withValues`). */
  readonly endsAtMs?: number | undefined;
  /** The value was omitted, because earlier values had already filled the reply. */
  readonly isLeftOut?: boolean;
}

export interface PartitionScope {
  readonly partition: number;
  readonly epoch: number;
  /** The lowest epoch that the called node must have promised (`minEpochOf`). By default, any promise is accepted. */
  readonly minEpoch?: number;
}

interface ExpiringRequest extends PartitionScope {
  readonly expiresAtMs: number;
}

export type NodeRejection =
  /** The node has promised a higher epoch. */
  | { readonly kind: "stale"; readonly epoch: number }
  /** The node does not have the partition: it may have lost its data, or been replaced. */
  | { readonly kind: "absent" };

export interface WriteRequest extends PartitionScope, ConditionalWrite {
  readonly key: RingKey;
  readonly content: Content | null;
  /**
   * Time from when the leader orders the write until the value expires or, for a delete, until its tombstone may be
   * removed.
   */
  readonly ttlMs?: number | undefined;
}

export type WriteReply =
  | NodeRejection
  | Expired
  /** The leader must first recover the writes to this key that were acknowledged before its epoch. */
  | { readonly kind: "unsettled" }
  /** The record's lineage is too long, because none of the key's recent writes is known to be acknowledged. */
  | { readonly kind: "untrimmed" }
  /** The write was rejected or is a retry. The record behind that result may not be acknowledged yet. */
  | { readonly kind: "decided"; readonly written: RecordWritten }
  /** The leader has stored the record. It is acknowledged when a quorum has it. */
  | { readonly kind: "applied"; readonly record: RingRecord; readonly isCreated: boolean };

export interface KeyedRecord {
  readonly key: RingKey;
  readonly record: RingRecord;
}

export interface RecordsRequest extends ExpiringRequest {
  readonly records: readonly KeyedRecord[];
  /** The records belong to a delete, so a full node accepts them. If it was rejected, they still have a value. */
  readonly isDeletion?: boolean | undefined;
}

export type AcceptReply =
  | NodeRejection
  | Expired
  | { readonly kind: "held" }
  /** A record has forked from the node's own, so the leader has lost writes (`lineage.ts`). Nothing was stored. */
  | { readonly kind: "forked" };

export interface TrimRequest extends KeyLocation {
  /** The ballot of a record that a quorum has accepted. */
  readonly ballot: Ballot;
}

export interface ReadRequest extends PartitionScope {
  readonly keys: readonly RingKey[];
  /**
   * Whether to return full records. If false, values, content types and `ops` are empty, and `atMs` is as in `RecordSummary`.
   */
  readonly withValues: boolean;
}

/** Converts the reply to a `ReadRequest` into records without values. A key without a record has the ballot `NEVER`. */
export function listRecords(
  keys: readonly RingKey[],
  { records }: NodeReadReply,
): readonly RecordSummary[] {
  return keys.flatMap((key, at) => {
    const record = records[at];
    if (record === undefined) return [];
    const { ballot, lineage, value, atMs, endsAtMs } = record;
    return [{ key, ballot, lineage, isDeleted: value === null, atMs, endsAtMs }];
  });
}

export interface NodeReadReply {
  readonly kind: "read";
  readonly promised: number;
  /** The node leads in this epoch, and has every write that was acknowledged in earlier epochs. */
  readonly isComplete: boolean;
  readonly records: readonly RingRecord[];
}

/** A range of index members across consecutive partitions. The bounds use the syntax of ZRANGEBYLEX. */
export interface RangeRequest {
  readonly partitions: readonly PartitionScope[];
  readonly fromFirst: string;
  /** The lower bound in every partition except the first. */
  readonly from: string;
  readonly to: string;
  readonly limit: number;
}

export interface RangeReply {
  readonly kind: "listed";
  readonly members: readonly string[];
}

export interface RingNodes {
  /** Checks the condition of a write and orders it. Only for the leader. */
  write(node: string, request: WriteRequest): Promise<WriteReply>;
  /**
   * Stores each record unless the node has a newer one. The expiry is checked only if the node lacks one of the
   * records.
   */
  accept(node: string, request: RecordsRequest): Promise<AcceptReply>;
  /** Removes the predecessors of a ballot from the record's lineage, if it has that ballot. Only for the leader. */
  trim(node: string, request: TrimRequest): Promise<void>;
  /**
   * Gives these keys' records a ballot of this epoch, unless they already have one. The given record replaces the
   * leader's own, unless the leader has every write from earlier epochs. Only for the leader.
   */
  settle(
    node: string,
    request: RecordsRequest,
  ): Promise<NodeRejection | Expired | { readonly kind: "settled" }>;
  read(node: string, request: ReadRequest): Promise<NodeRejection | NodeReadReply>;
  /** Reads records of several partitions. Once the values total `bytesMax` bytes, the rest are omitted. */
  readAll(
    node: string,
    requests: readonly ReadRequest[],
    bytesMax: number,
  ): Promise<readonly (NodeRejection | NodeReadReply)[]>;
  /** Lists up to `limit` key names. Partitions after the one that reaches the limit get no reply. */
  range(node: string, request: RangeRequest): Promise<readonly (NodeRejection | RangeReply)[]>;
  /**
   * Promises the epochs of these configurations, and stores the configurations. A node rejects an epoch for which it
   * has stored a different configuration, so only one configuration per epoch can get a quorum.
   */
  promise(node: string, request: PromiseRequest): Promise<readonly PartitionReply[]>;
}

export interface PartitionConfiguration {
  readonly partition: number;
  readonly configuration: Configuration;
}

export interface PromiseRequest {
  readonly partitions: readonly PartitionConfiguration[];
}

/** The reply for one partition. Replies are in request order. */
export type PartitionReply = NodeRejection | { readonly kind: "promised" };

/** Identifies a node's data set. A node that loses its data also loses its identity, and gets a new one. */
export interface Identity {
  readonly nonce: string;
  /** Microseconds since 1970, by the node's clock. */
  readonly createdAt: number;
}

export interface ListRequest extends PartitionScope {
  /** `indexMember` of the last key before the page. Empty for the first page. */
  readonly after: string;
  readonly limit: number;
}

export interface RecordSummary extends Ordered {
  readonly key: RingKey;
  readonly isDeleted: boolean;
  /**
   * When the record got its ballot. The time is shifted forward for a deleted or expiring record with fencing tokens,
   * which is retained longer.
   */
  readonly atMs: number;
  /**
   * When the value expires, by the clock of the leader that ordered it. Missing if it never expires. For a tombstone,
   * the time until which its removal may be delayed.
   */
  readonly endsAtMs?: number | undefined;
}

/**
 * An entry in a node's index of deleted and expiring records. The record may since have been replaced by a value that
 * does not expire.
 */
export type ExpiryMark = Omit<RecordSummary, keyof Ordered>;

export interface MarkPage {
  readonly marks: readonly ExpiryMark[];
  /** Null after the last page. */
  readonly cursor: string | null;
  /** Identifies the writes that were stored without marks. Null if a refresh has covered them. */
  readonly unmarked: string | null;
}

export interface RefreshRequest extends PartitionScope {
  readonly keys: readonly RingKey[];
  /** The value of `MarkPage.unmarked` that was read before all keys of the partition were listed and refreshed. */
  readonly covers: string | null;
}

export interface NodePartitionStatus {
  readonly promised: number;
  /** `configurationText` of the newest configuration that the node has stored. */
  readonly text: string;
  /** The digest of all ballots in the partition (`partition.lua`). Nodes with the same digest have the same records. */
  readonly digest: string;
}

export interface Admission extends PromiseRequest {
  readonly identity: Identity;
  readonly expiresAtMs: number;
}

/** The calls that only the coordinator makes. */
export interface RingMaintenance extends RingNodes {
  /** Returns the node's status of each partition, or null for a partition that it does not have. */
  partitionStatus(
    node: string,
    partitions: readonly number[],
  ): Promise<readonly (NodePartitionStatus | null)[]>;
  /** Returns the node's identity, or null if it has none yet. Fails if the node accepts no writes. */
  identity(node: string): Promise<Identity | null>;
  /** Gives the node an identity unless it has one. Returns its identity and its time. */
  identify(
    node: string,
    nonce: string,
  ): Promise<{ readonly identity: Identity; readonly nowMs: number }>;
  /**
   * Admits an empty node to these partitions. The node rejects the call if its identity has changed or the call has
   * expired, because a late duplicate must not let it vote after another data loss.
   */
  admit(node: string, request: Admission): Promise<"admitted" | "refused">;
  /** Lists keys in the order of `indexMember`. A page with fewer than `limit` keys is the last one. */
  list(
    node: string,
    request: ListRequest,
  ): Promise<
    NodeRejection | { readonly kind: "listed"; readonly entries: readonly RecordSummary[] }
  >;
  /** Lists the marks of a partition in no particular order. The first page has the cursor null. */
  marks(node: string, partition: number, cursor: string | null): Promise<MarkPage>;
  /** Sets or removes the marks of these keys, according to their records. */
  refresh(
    node: string,
    request: RefreshRequest,
  ): Promise<NodeRejection | { readonly kind: "refreshed" }>;
  /** Records on the leader that it has every write that was acknowledged before these epochs. */
  complete(
    node: string,
    requests: readonly PartitionScope[],
  ): Promise<readonly (NodeRejection | { readonly kind: "completed" })[]>;
  /** Removes records of deleted and expired keys if they still have these ballots. */
  collect(
    node: string,
    request: RecordsRequest,
  ): Promise<NodeRejection | Expired | { readonly kind: "collected" }>;
  /**
   * Removes a batch of data from a partition that the node no longer serves. The promise is removed last. Removes
   * nothing if the node has promised a higher epoch.
   */
  forget(node: string, request: PartitionScope): Promise<"more" | "forgotten" | "refused">;
}

/** The digest of a partition without records. */
export const EMPTY_DIGEST = "0 0";
