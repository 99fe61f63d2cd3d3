/**
 * @module
 * The calls that Workers and the coordinator make to the nodes. `redis/` implements them as scripts, and tests use a
 * model.
 *
 * For each partition, a node stores the highest epoch that it knows (its *promise*) and rejects lower ones. A node that
 * knows no epoch of a partition rejects every call, because it may have lost a promise together with its data. So
 * does a database whose promise is below the call's `minEpoch`: another one has taken its place.
 *
 * Every call may be sent twice. A call that changes records has an expiry, and the node rejects it after that, by its
 * own clock.
 */
import type { Expired } from "../../kernel/attempts.ts";
import type { JudgedWrite } from "../records/write-conditions.ts";
import type { Content, RecordWritten, StoredRecord } from "../records/write-types.ts";
import type { Ballot } from "./ballot.ts";
import type { Configuration } from "./configuration.ts";

export interface RingKey {
  readonly tenant: string;
  readonly key: string;
}

export interface InRing {
  readonly partition: number;
  readonly key: RingKey;
}

/** What a node stores under a key. */
export interface RingRecord {
  readonly ballot: Ballot;
  /** Null if the key is deleted or never existed. */
  readonly value: StoredRecord | null;
  /** The writes that the record remembers (`opsText`). */
  readonly ops: string;
  /** When the record got its ballot, by the leader's clock. */
  readonly atMs: number;
  /** `endsAtMs` in `Listed`. Only in records without values (`ReadAsk`). */
  readonly endsAtMs?: number | undefined;
  /** The value was not read, because the values before it were already as long as the reply may be. */
  readonly isLeftOut?: boolean;
}

export interface InPartition {
  readonly partition: number;
  readonly epoch: number;
  /** `minEpochOf` the node that is called. Default: any promise will do. */
  readonly minEpoch?: number;
}

interface Expiring extends InPartition {
  readonly expiresAtMs: number;
}

export type Refusal =
  /** The node knows a higher epoch. */
  | { readonly kind: "stale"; readonly epoch: number }
  /** The node does not know the partition: it may have lost its data, or it has been replaced. */
  | { readonly kind: "absent" };

export interface WriteAsk extends InPartition, JudgedWrite {
  readonly key: RingKey;
  readonly content: Content | null;
  /** So long after the leader has ordered the write, the value expires, or the record of a deleted key is to be removed. */
  readonly ttlMs?: number | undefined;
}

export type WriteReply =
  | Refusal
  | Expired
  /** The leader must first learn what was acknowledged under this key before its epoch. */
  | { readonly kind: "unsettled" }
  /** The write was refused or is a repeat. The record that says so may not be acknowledged yet. */
  | { readonly kind: "judged"; readonly written: RecordWritten }
  /** The leader has stored the record. It is acknowledged when a quorum has it. */
  | { readonly kind: "applied"; readonly record: RingRecord; readonly isCreated: boolean };

export interface Keyed {
  readonly key: RingKey;
  readonly record: RingRecord;
}

export interface RecordsAsk extends Expiring {
  readonly records: readonly Keyed[];
}

export interface ReadAsk extends InPartition {
  readonly keys: readonly RingKey[];
  /** If false, values, types and `ops` are empty, and `atMs` is as in `Listed`. */
  readonly isWhole: boolean;
}

/** The records of a `ReadAsk` without values. A key without a record has the ballot `NEVER`. */
export function listRecords(keys: readonly RingKey[], { records }: Read): readonly Listed[] {
  return keys.flatMap((key, at) => {
    const record = records[at];
    if (record === undefined) return [];
    const { ballot, value, atMs, endsAtMs } = record;
    return [{ key, ballot, isDeleted: value === null, atMs, endsAtMs }];
  });
}

export interface Read {
  readonly kind: "read";
  readonly promised: number;
  /** The node leads in this epoch, and knows everything that was acknowledged before it. */
  readonly isComplete: boolean;
  readonly records: readonly RingRecord[];
}

/** A range of index members in partitions, one after the other. The bounds are those of ZRANGEBYLEX. */
export interface RangeAsk {
  readonly partitions: readonly InPartition[];
  readonly fromFirst: string;
  /** In all partitions but the first. */
  readonly from: string;
  readonly to: string;
  readonly limit: number;
}

export interface InRange {
  readonly kind: "listed";
  readonly members: readonly string[];
}

export interface RingNodes {
  /** Checks the condition of a write and orders it. Only for the leader. */
  write(node: string, ask: WriteAsk): Promise<WriteReply>;
  /** Stores each record unless the node has a newer one. Expires only if the node lacks one of the records. */
  accept(node: string, ask: RecordsAsk): Promise<Refusal | Expired | { readonly kind: "held" }>;
  /**
   * Gives the records of these keys a ballot of this epoch, unless they have one. The leader takes the newer one of its own
   * record and the given one, or always its own if it knows everything from before the epoch. Only for the leader.
   */
  settle(node: string, ask: RecordsAsk): Promise<Refusal | Expired | { readonly kind: "settled" }>;
  read(node: string, ask: ReadAsk): Promise<Refusal | Read>;
  /** Reads records of several partitions. Once the values together have so many bytes, the others are left out. */
  readAll(
    node: string,
    asks: readonly ReadAsk[],
    bytesMax: number,
  ): Promise<readonly (Refusal | Read)[]>;
  /** Lists names of keys until there are `limit`. Returns nothing for the partitions after that. */
  range(node: string, ask: RangeAsk): Promise<readonly (Refusal | InRange)[]>;
  /**
   * Promises the epochs of these configurations, and stores the configurations. A node refuses an epoch for which it knows
   * another configuration, so only one of them can get a quorum.
   */
  promise(node: string, ask: PromiseAsk): Promise<readonly PartitionReply[]>;
}

export interface Configured {
  readonly partition: number;
  readonly configuration: Configuration;
}

export interface PromiseAsk {
  readonly partitions: readonly Configured[];
}

/** In the order of the request. */
export type PartitionReply = Refusal | { readonly kind: "promised" };

/** A node that has lost its data has also lost its identity, and gets a new one. */
export interface Identity {
  readonly nonce: string;
  /** Microseconds since 1970, by the node's clock. */
  readonly createdAt: number;
}

export interface ListAsk extends InPartition {
  /** `indexMember` of the last key before the page. Empty for the first page. */
  readonly after: string;
  readonly limit: number;
}

export interface Listed {
  readonly key: RingKey;
  readonly ballot: Ballot;
  readonly isDeleted: boolean;
  /**
   * When the record got its ballot. Later for a record with fencing tokens that is deleted or expires, because that one is
   * kept longer.
   */
  readonly atMs: number;
  /**
   * When the value expires, by the clock of the leader that ordered it. Missing if it does not. If the key is deleted: until
   * when its record may wait for its removal.
   */
  readonly endsAtMs?: number | undefined;
}

/** What a record looked like when it was stored deleted or expiring. A plain value may have replaced it since. */
export type Mark = Omit<Listed, "ballot">;

export interface MarkPage {
  readonly marks: readonly Mark[];
  /** Null after the last page. */
  readonly cursor: string | null;
  /** Identifies the writes that an earlier release stored without marks. Null if a refresh has covered them. */
  readonly unmarked: string | null;
}

export interface RefreshAsk extends InPartition {
  readonly keys: readonly RingKey[];
  /** An `unmarked` that was read before all keys of the partition were listed and refreshed. */
  readonly covers: string | null;
}

export interface NodePartitionStatus {
  readonly promised: number;
  /** `configurationText` of the newest configuration that the node knows. */
  readonly text: string;
  /** The digest of all ballots in the partition (`digest.ts`). Nodes with the same digest have the same records. */
  readonly digest: string;
}

export interface Admission extends PromiseAsk {
  readonly identity: Identity;
  readonly expiresAtMs: number;
}

/** The calls that only the coordinator makes. */
export interface RingMaintenance extends RingNodes {
  /** What the node knows of each partition. Null for a partition that it does not know. */
  told(
    node: string,
    partitions: readonly number[],
  ): Promise<readonly (NodePartitionStatus | null)[]>;
  /** Null while the node has none. Fails if the node accepts no writes. */
  identity(node: string): Promise<Identity | null>;
  /** Gives the node an identity unless it has one. Returns its identity and its time. */
  identify(
    node: string,
    nonce: string,
  ): Promise<{ readonly identity: Identity; readonly nowMs: number }>;
  /**
   * Lets a node without data take part in these partitions. The node refuses if its identity has changed or the call has
   * expired: a late copy of this message must not let it vote after another loss.
   */
  admit(node: string, ask: Admission): Promise<"admitted" | "refused">;
  /** Lists keys in the order of `indexMember`. A page with fewer than `limit` keys is the last one. */
  list(
    node: string,
    ask: ListAsk,
  ): Promise<Refusal | { readonly kind: "listed"; readonly entries: readonly Listed[] }>;
  /** Lists the marks of a partition in no particular order. The first page has the cursor null. */
  marks(node: string, partition: number, cursor: string | null): Promise<MarkPage>;
  /** Sets or removes the marks of these keys, according to their records. */
  refresh(node: string, ask: RefreshAsk): Promise<Refusal | { readonly kind: "refreshed" }>;
  /** Tells the leader that it knows everything that was acknowledged before these epochs. */
  complete(
    node: string,
    asks: readonly InPartition[],
  ): Promise<readonly (Refusal | { readonly kind: "completed" })[]>;
  /** Removes records of deleted and expired keys if they still have these ballots. */
  collect(
    node: string,
    ask: RecordsAsk,
  ): Promise<Refusal | Expired | { readonly kind: "collected" }>;
  /**
   * Removes some data of a partition that the node no longer serves, and its promise last. Removes nothing if the node has
   * promised a higher epoch.
   */
  forget(node: string, ask: InPartition): Promise<"more" | "forgotten" | "refused">;
}
