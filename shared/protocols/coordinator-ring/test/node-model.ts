/**
 * @module
 * A model of a node in TypeScript, for simulations. `node-model.redis.test.ts` checks that it does the same as the scripts. Like
 * a script, each method is atomic.
 */
import type { Expired } from "../../../kernel/attempts.ts";
import { evaluateWrite, knownOp, opsText, parseOps } from "../../records/write-conditions.ts";
import { compareBallots, ZERO_BALLOT } from "../ballot.ts";
import { configurationText, minEpochOf } from "../configuration.ts";
import { LINEAGE_LENGTH_MAX, type Ordered, skips } from "../lineage.ts";
import type {
  Admission,
  Identity,
  ListRequest,
  NodeRejection,
  PartitionReply,
  PartitionScope,
  PromiseRequest,
  ReadRequest,
  RecordsRequest,
  RingKey,
  RingMaintenance,
  RingRecord,
  TrimRequest,
  WriteReply,
  WriteRequest,
} from "../node-interface.ts";
import { indexMember, keyOfMember } from "../partition.ts";
import { computeDigest } from "./digest.ts";
import { briefRecord, expiringLineage, expiryOf, fullRecord } from "./record-model.ts";

/** Keys that one call of `forget` removes. */
const FORGET_MAX = 100;

const NOTHING: RingRecord = { ballot: ZERO_BALLOT, value: null, ops: "", atMs: 0 };

export interface Partition {
  promised: number;
  text: string;
  counter: number;
  complete: number;
}

type Reply<Method extends keyof RingMaintenance> = Awaited<ReturnType<RingMaintenance[Method]>>;

export class NodeModel {
  readonly partitions = new Map<number, Partition>();
  readonly records = new Map<number, Map<string, RingRecord>>();
  nodeIdentity: Identity | null = null;
  readonly #clock: () => number;

  constructor(clock: () => number) {
    this.#clock = clock;
  }

  /** The node loses all its data. */
  empty(): void {
    this.partitions.clear();
    this.records.clear();
    this.nodeIdentity = null;
  }

  write(request: WriteRequest): WriteReply {
    const meta = this.raised(request);
    if ("kind" in meta) return meta;
    const record = this.recordOf(request.partition, request.key);
    const isSettled = meta.complete === request.epoch || record.ballot.epoch === request.epoch;
    if (!isSettled) return { kind: "unsettled" };
    const length = record.ballot.epoch === request.epoch ? record.lineage?.counters.length : 0;
    if ((length ?? 0) >= LINEAGE_LENGTH_MAX) return { kind: "untrimmed" };
    const { endsAtMs, ops } = expiryOf(record);
    const isOver = endsAtMs !== null && this.#clock() >= endsAtMs;
    const version = isOver ? null : (record.value?.version ?? null);
    const decision = evaluateWrite({ version, ops: parseOps(ops) }, request, this.#clock());
    if (decision.kind === "expired") return decision;
    if (decision.kind === "answered") return { kind: "decided", written: decision.written };
    if (decision.kind === "refused") {
      const isEnding = isOver && this.isEndStored();
      const value = isEnding ? null : record.value;
      const entry = value && endsAtMs !== null ? expiringLineage(value.version, endsAtMs) : "";
      const ordered =
        isEnding || this.isKeptByAll(request)
          ? { ...this.nextBallot(meta, request.epoch, record), atMs: this.#clock() }
          : record;
      const left = { ...ordered, value, ops: entry + opsText(decision.ops) };
      this.put(request.partition, request.key, left);
      return { kind: "decided", written: decision.written };
    }
    const { ballot, lineage } = this.nextBallot(meta, request.epoch, record);
    const value =
      request.content === null
        ? null
        : { ...request.content, version: `${ballot.epoch}-${ballot.counter}-${request.partition}` };
    const effect = value === null ? "deleted" : version === null ? "created" : "updated";
    const remembered = opsText([...decision.ops, knownOp(request, effect, value?.version ?? null)]);
    const entry =
      request.ttlMs === undefined
        ? ""
        : expiringLineage(value?.version ?? "", Math.floor(this.#clock()) + request.ttlMs);
    const next = { ballot, lineage, value, ops: entry + remembered, atMs: this.#clock() };
    this.put(request.partition, request.key, next);
    return { kind: "applied", record: next, isCreated: effect === "created" };
  }

  accept(request: RecordsRequest): Reply<"accept"> {
    const meta = this.raised(request);
    if ("kind" in meta) return meta;
    const hasForked = request.records.some(({ key, record }) =>
      this.haveForked(record, this.recordOf(request.partition, key)),
    );
    if (hasForked) return { kind: "forked" };
    const ballotOf = (key: RingKey) => this.recordOf(request.partition, key).ballot;
    const newer = request.records.filter(({ key, record }) => {
      const { lineage } = this.recordOf(request.partition, key);
      const { epoch, counter } = record.ballot;
      const isCollected = lineage?.epoch === epoch && lineage.counters[0] === counter;
      return !isCollected && compareBallots(record.ballot, ballotOf(key)) > 0;
    });
    const isNew = newer.some(({ key }) => ballotOf(key).epoch === 0);
    if (isNew && this.#clock() > request.expiresAtMs) return this.expired();
    for (const { key, record } of newer) this.put(request.partition, key, record);
    return { kind: "held" };
  }

  trim({ partition, key, ballot }: TrimRequest): void {
    const record = this.recordOf(partition, key);
    const { epoch = 0, counters = [] } = record.lineage ?? {};
    const at = epoch === ballot.epoch ? counters.indexOf(ballot.counter) : -1;
    if (at === -1) return;
    this.put(partition, key, {
      ...record,
      lineage: { epoch, counters: counters.slice(0, at + 1) },
    });
  }

  settle(request: RecordsRequest): Reply<"settle"> {
    const meta = this.raised(request);
    if ("kind" in meta) return meta;
    if (this.#clock() > request.expiresAtMs) return this.expired();
    for (const { key, record } of request.records) {
      const own = this.recordOf(request.partition, key);
      if (own.ballot.epoch === request.epoch) continue;
      const isOwn = record.ballot.epoch === 0 || compareBallots(own.ballot, record.ballot) === 0;
      const chosen = isOwn || meta.complete === request.epoch ? own : record;
      const ordered = this.nextBallot(meta, request.epoch, own);
      this.put(request.partition, key, { ...chosen, ...ordered, atMs: this.#clock() });
    }
    return { kind: "settled" };
  }

  read(request: ReadRequest): Reply<"read"> {
    const { partition, epoch, keys, withValues } = request;
    const meta = this.served(request);
    if (meta === undefined) return { kind: "absent" };
    if (epoch < meta.promised) return { kind: "stale", epoch: meta.promised };
    const records = keys.map((key) => {
      const record = this.recordOf(partition, key);
      return withValues ? fullRecord(record, this.#clock()) : briefRecord(record);
    });
    return {
      kind: "read",
      promised: meta.promised,
      isComplete: meta.complete === epoch,
      records,
    };
  }

  promise(node: string, { partitions }: PromiseRequest): readonly PartitionReply[] {
    return partitions.map(({ partition, configuration }) => {
      const { epoch } = configuration;
      const meta = this.raised({ partition, epoch, minEpoch: minEpochOf(configuration, node) });
      if ("kind" in meta) return meta;
      const text = configurationText(configuration);
      if (meta.text !== text && meta.text.startsWith(`${epoch} `)) return { kind: "stale", epoch };
      meta.text = text;
      return { kind: "promised" };
    });
  }

  partitionStatus(partitions: readonly number[]): Reply<"partitionStatus"> {
    return partitions.map((partition) => {
      const meta = this.partitions.get(partition);
      if (meta === undefined) return null;
      const records = [...(this.records.get(partition)?.values() ?? [])];
      const digest = computeDigest(records.map(({ ballot }) => ballot));
      return { promised: meta.promised, text: meta.text, digest };
    });
  }

  identity(): Identity | null {
    return this.nodeIdentity;
  }

  identify(nonce: string): Reply<"identify"> {
    this.nodeIdentity ??= { nonce, createdAt: Math.round(this.#clock() * 1_000) };
    return { identity: this.nodeIdentity, nowMs: this.#clock() };
  }

  admit({ partitions, identity, expiresAtMs }: Admission): Reply<"admit"> {
    const own = this.nodeIdentity;
    const isSame = own?.nonce === identity.nonce && own.createdAt === identity.createdAt;
    if (!isSame || this.#clock() > expiresAtMs) return "refused";
    for (const { partition, configuration } of partitions) {
      if (this.partitions.has(partition)) continue;
      const text = configurationText(configuration);
      const meta = { promised: configuration.epoch, text, counter: 0, complete: 0 };
      this.partitions.set(partition, meta);
    }
    return "admitted";
  }

  list(request: ListRequest): Reply<"list"> {
    const { partition, epoch, after, limit } = request;
    const meta = this.served(request);
    if (meta === undefined) return { kind: "absent" };
    if (epoch < meta.promised) return { kind: "stale", epoch: meta.promised };
    const records = this.records.get(partition);
    const members = this.#index(partition).filter((member) => member > after);
    const entries = members.slice(0, limit).map((member) => {
      const { ballot, lineage, value, atMs, endsAtMs } = briefRecord(
        records?.get(member) ?? NOTHING,
      );
      return {
        key: keyOfMember(member),
        ballot,
        lineage,
        isDeleted: value === null,
        atMs,
        endsAtMs,
      };
    });
    return { kind: "listed", entries };
  }

  /** Derived from the records, so none is outdated or missing. */
  marks(partition: number): Reply<"marks"> {
    const listed = this.list({ partition, epoch: Infinity, after: "", limit: Infinity });
    const marks = (listed.kind === "listed" ? listed.entries : []).filter(
      ({ isDeleted, endsAtMs }) => isDeleted || endsAtMs !== undefined,
    );
    return { marks, cursor: null, unmarked: null };
  }

  refresh(request: PartitionScope): Reply<"refresh"> {
    const meta = this.raised(request);
    return "kind" in meta ? meta : { kind: "refreshed" };
  }

  complete(requests: readonly PartitionScope[]): Reply<"complete"> {
    return requests.map((request) => {
      const meta = this.raised(request);
      if ("kind" in meta) return meta;
      meta.complete = request.epoch;
      return { kind: "completed" };
    });
  }

  collect(request: RecordsRequest): Reply<"collect"> {
    const meta = this.raised(request);
    if ("kind" in meta) return meta;
    if (this.#clock() > request.expiresAtMs) return this.expired();
    for (const { key, record } of request.records) {
      const own = this.recordOf(request.partition, key);
      const isGone = own.value === null || expiryOf(own).endsAtMs !== null;
      if (isGone && compareBallots(own.ballot, record.ballot) === 0) {
        this.put(request.partition, key, { ...NOTHING, lineage: own.lineage, ops: own.ops });
      }
    }
    return { kind: "collected" };
  }

  forget({ partition, epoch }: PartitionScope): Reply<"forget"> {
    const meta = this.partitions.get(partition);
    if (meta !== undefined && meta.promised > epoch) return "refused";
    const members = this.#index(partition);
    for (const member of members.slice(0, FORGET_MAX)) this.records.get(partition)?.delete(member);
    if (members.length > FORGET_MAX) return "more";
    this.partitions.delete(partition);
    return "forgotten";
  }

  /** Whether a rejected write may be retried when another node leads. */
  protected isKeptByAll({ op }: WriteRequest): boolean {
    return op.body !== "";
  }

  /** Whether a leader stores a tombstone for an expired value when it rejects a write because of the expiry. */
  protected isEndStored(): boolean {
    return true;
  }

  /** Undefined if the node has no data of the partition, or has been replaced. */
  protected served({ partition, minEpoch = 0 }: PartitionScope): Partition | undefined {
    const meta = this.partitions.get(partition);
    return meta !== undefined && meta.promised >= minEpoch ? meta : undefined;
  }

  protected raised(request: PartitionScope): Partition | NodeRejection {
    const { epoch } = request;
    const meta = this.served(request);
    if (meta === undefined) return { kind: "absent" };
    if (epoch < meta.promised) return { kind: "stale", epoch: meta.promised };
    meta.promised = epoch;
    return meta;
  }

  protected recordOf(partition: number, key: RingKey): RingRecord {
    return this.records.get(partition)?.get(indexMember(key)) ?? NOTHING;
  }

  protected put(partition: number, key: RingKey, record: RingRecord): void {
    const records = this.records.get(partition) ?? new Map<string, RingRecord>();
    this.records.set(partition, records.set(indexMember(key), record));
  }

  protected haveForked(a: Ordered, b: Ordered): boolean {
    return skips(a, b.ballot) || skips(b, a.ballot);
  }

  /** The lowest counter that the clock allows. */
  protected counterMin(): number {
    return Math.floor(this.#clock()) * 10;
  }

  protected nextBallot(meta: Partition, epoch: number, old: Ordered): Ordered {
    const counter = Math.max(meta.counter + 1, this.counterMin());
    meta.counter = counter;
    const predecessors =
      old.lineage?.epoch === epoch
        ? old.lineage.counters
        : [old.ballot.epoch === epoch ? old.ballot.counter : 0];
    return { ballot: { epoch, counter }, lineage: { epoch, counters: [counter, ...predecessors] } };
  }

  /** All records, excluding keys that only remember rejected writes. */
  #index(partition: number): readonly string[] {
    const records = this.records.get(partition) ?? new Map<string, RingRecord>();
    const isRecord = (member: string) => records.get(member)?.ballot.epoch !== 0;
    return [...records.keys()].filter(isRecord).sort();
  }

  private expired(): Expired {
    return { kind: "expired", storeNowMs: this.#clock() };
  }
}
