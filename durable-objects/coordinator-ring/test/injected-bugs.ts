/**
 * @module
 * Deliberate bugs, each of which looks like a simplification. They prove that the simulation can find bugs.
 */
import type { Ordered } from "../../../shared/protocols/coordinator-ring/lineage.ts";
import type {
  NodeRejection,
  PartitionScope,
  RecordsRequest,
  RingMaintenance,
} from "../../../shared/protocols/coordinator-ring/node-interface.ts";
import {
  NodeModel,
  type Partition,
} from "../../../shared/protocols/coordinator-ring/test/node-model.ts";

/** The parts that a test replaces with faulty ones. */
export interface FaultyParts {
  /** A node that behaves differently. */
  readonly node?: (clock: () => number) => NodeModel;
  /** Wraps a reading Worker's calls to the nodes. */
  readonly reader?: (nodes: RingMaintenance) => RingMaintenance;
  /** Wraps a writing Worker's calls to the nodes. */
  readonly writer?: (nodes: RingMaintenance) => RingMaintenance;
  /** Wraps the coordinator's calls to the nodes. */
  readonly coordinator?: (nodes: RingMaintenance) => RingMaintenance;
  /** The age at which a tombstone is removed. */
  readonly collectAfterMs?: number;
  /** How far a node's clock may differ from the others. */
  readonly clockStepMs?: number;
}

class NoEpochCheck extends NodeModel {
  override raised(request: PartitionScope): Partition | NodeRejection {
    const promised = this.partitions.get(request.partition)?.promised ?? 0;
    return super.raised({ ...request, epoch: Math.max(request.epoch, promised) });
  }
}

class BelievesItself extends NodeModel {
  override raised(request: PartitionScope): Partition | NodeRejection {
    const meta = super.raised(request);
    if (!("kind" in meta)) meta.complete = request.epoch;
    return meta;
  }
}

class VotesWhenEmpty extends NodeModel {
  override raised(request: PartitionScope): Partition | NodeRejection {
    if (!this.partitions.has(request.partition)) {
      this.partitions.set(request.partition, {
        promised: request.epoch,
        text: "0 a a,b,c a,b,c",
        counter: 0,
        complete: 0,
      });
    }
    return super.raised(request);
  }
}

class ForgetsOps extends NodeModel {
  override accept(request: RecordsRequest) {
    const records = request.records.map(({ key, record }) => ({
      key,
      record: { ...record, ops: "" },
    }));
    return super.accept({ ...request, records });
  }
}

class KeepsOldBallots extends NodeModel {
  override settle(request: RecordsRequest) {
    const reply = super.accept(request);
    return reply.kind === "held" || reply.kind === "forked" ? { kind: "settled" as const } : reply;
  }
}

class ForgetsRejections extends NodeModel {
  override isKeptByAll(): boolean {
    return false;
  }
}

class KeepsExpired extends NodeModel {
  override isEndStored(): boolean {
    return false;
  }
}

/** Each node restarts the TTL of a copy. */
class RestartsTtl extends NodeModel {
  override accept(request: RecordsRequest) {
    const extended = (ops: string) =>
      ops.replace(/,expires,(\d+);/, (_, ends) => `,expires,${Number(ends) + 300};`);
    const records = request.records.map(({ key, record }) => {
      return { key, record: { ...record, ops: extended(record.ops) } };
    });
    return super.accept({ ...request, records });
  }
}

class IgnoresMinEpoch extends NodeModel {
  override served({ partition }: PartitionScope): Partition | undefined {
    return this.partitions.get(partition);
  }
}

class ReusesBallots extends NodeModel {
  override counterMin(): number {
    return 0;
  }
}

class AcceptsForks extends NodeModel {
  override haveForked(): boolean {
    return false;
  }
}

function withoutLineages(nodes: RingMaintenance): RingMaintenance {
  const hidden = <Record extends Ordered>(record: Record) => ({ ...record, lineage: undefined });
  return {
    ...nodes,
    async list(node, request) {
      const reply = await nodes.list(node, request);
      return reply.kind === "listed" ? { ...reply, entries: reply.entries.map(hidden) } : reply;
    },
  };
}

const nodeOf = (Model: typeof NodeModel): FaultyParts => ({ node: (clock) => new Model(clock) });

/** Only a retry of a rejected write exposes this bug. */
export const FORGETS_REJECTIONS = nodeOf(ForgetsRejections);

/** Clocks that differ by more than a deadline: a write may have expired on one node and not on another. */
export const FAR_CLOCKS: FaultyParts = { clockStepMs: 3_000, collectAfterMs: 30_000 };

/** Clocks that differ by about as much as a value lives: it may have expired on one node long before another. */
export const STEPPING_CLOCKS: FaultyParts = { clockStepMs: 400, collectAfterMs: 30_000 };

export interface DetectableBug {
  /** A seed that finds the bug. A change to the protocol or the simulation may require a new seed. */
  readonly seed: number;
  readonly planted: FaultyParts;
  /** The coordinator takes the bug for a rollback, so the ring stays correct but never finishes its repair. */
  readonly stalls?: true;
}

let fresh = 0;

function withoutPromises(nodes: RingMaintenance): RingMaintenance {
  const skipped = new Map<string, number>();
  return {
    ...nodes,
    promise: async (node, { partitions }) =>
      partitions.map(({ configuration }) => {
        skipped.set(node, configuration.epoch);
        return { kind: "promised" };
      }),
    partitionStatus: async (node, partitions) =>
      (await nodes.partitionStatus(node, partitions)).map(
        (known) =>
          known && { ...known, promised: Math.max(known.promised, skipped.get(node) ?? 0) },
      ),
  };
}

export const PLANTED: Readonly<Record<string, DetectableBug>> = {
  "an election without promises of the nodes": {
    seed: 23,
    // The checks for replaced databases would notice the missing promises, so they are turned off too.
    planted: { ...nodeOf(IgnoresMinEpoch), coordinator: withoutPromises },
  },
  "a node that accepts writes of an old leader": { seed: 111, planted: nodeOf(NoEpochCheck) },
  "a new leader that does not query the others for newer records": {
    seed: 20,
    planted: nodeOf(BelievesItself),
  },
  "a new node that counts before data was copied to it": {
    seed: 1,
    planted: {
      coordinator: (nodes) => ({ ...nodes, list: async () => ({ kind: "listed", entries: [] }) }),
    },
  },
  "a read that returns a record which only the leader has": {
    seed: 433,
    planted: { reader: (nodes) => ({ ...nodes, accept: async () => ({ kind: "held" }) }) },
  },
  "a read that queries only the leader": {
    seed: 103,
    planted: {
      reader: (nodes) => ({
        ...nodes,
        async read(node, request) {
          if (request.withValues) return await nodes.read(node, request);
          const ballot = { epoch: request.epoch, counter: Number.MAX_SAFE_INTEGER };
          const record = { ballot, value: null, ops: "", atMs: 0 };
          return { kind: "read", promised: request.epoch, isComplete: false, records: [record] };
        },
      }),
    },
  },
  "a rejection because of a record which only the leader has": {
    seed: 60,
    planted: {
      writer: (nodes) => ({
        ...nodes,
        async read(node, request) {
          const reply = await nodes.read(node, request);
          if (request.withValues || reply.kind !== "read") return reply;
          const ballot = { epoch: request.epoch, counter: Number.MAX_SAFE_INTEGER };
          return {
            ...reply,
            records: reply.records.map((record) => ({ ...record, ballot, lineage: undefined })),
          };
        },
      }),
    },
  },
  "a node that votes after it has lost its data": { seed: 115, planted: nodeOf(VotesWhenEmpty) },
  "a retry with a new operation id": {
    seed: 1,
    planted: {
      writer: (nodes) => ({
        ...nodes,
        write: (node, request) =>
          nodes.write(node, { ...request, op: { ...request.op, id: `fresh${++fresh}` } }),
      }),
    },
  },
  "a retry with a later expiry, taken from the clock of another leader": {
    seed: 500,
    planted: {
      ...FAR_CLOCKS,
      writer: (nodes) => ({
        ...nodes,
        async write(node, request) {
          const reply = await nodes.write(node, request);
          if (reply.kind !== "expired") return reply;
          return await nodes.write(node, { ...request, expiresAtMs: reply.storeNowMs + 300 });
        },
      }),
    },
  },
  "operation ids that are not copied to the other nodes": { seed: 11, planted: nodeOf(ForgetsOps) },
  "a new leader that keeps the old ballots of old records": {
    seed: 1,
    planted: nodeOf(KeepsOldBallots),
    stalls: true,
  },
  "deleted records that are removed before late writes have expired": {
    seed: 475,
    planted: { collectAfterMs: 0 },
  },
};

/** Bugs that only show when a node moves to another database. */
export const PLANTED_MOVES: Readonly<Record<string, DetectableBug>> = {
  "a replaced database that still acts as its node": {
    seed: 170,
    planted: nodeOf(IgnoresMinEpoch),
  },
};

/** Bugs that only show when a node loses its last writes. */
export const PLANTED_ROLLBACKS: Readonly<Record<string, DetectableBug>> = {
  "a leader that issues a lost ballot again": { seed: 1, planted: nodeOf(ReusesBallots) },
  "a follower that accepts a record which skips its own": {
    seed: 1,
    planted: nodeOf(AcceptsForks),
  },
  "a read that ignores a follower which is ahead of the leader": {
    seed: 1,
    planted: {
      reader: (nodes) => {
        let leader = "";
        return {
          ...nodes,
          async read(node, request) {
            if (request.withValues) leader = node;
            if (request.withValues || node !== leader) return await nodes.read(node, request);
            const ballot = { epoch: request.epoch, counter: Number.MAX_SAFE_INTEGER };
            const record = { ballot, value: null, ops: "", atMs: 0 };
            return { kind: "read", promised: request.epoch, isComplete: true, records: [record] };
          },
        };
      },
    },
  },
  "an election that recovers a record which both followers have rejected": {
    seed: 1,
    planted: { coordinator: withoutLineages },
  },
};

/** Bugs that only show with expiring values. */
export const PLANTED_EXPIRY: Readonly<Record<string, DetectableBug>> = {
  "readers that each judge by a node's clock, and store nothing": {
    seed: 28,
    planted: {
      ...STEPPING_CLOCKS,
      reader: (nodes) => ({
        ...nodes,
        async write(_node, { epoch }) {
          const ballot = { epoch, counter: Number.MAX_SAFE_INTEGER };
          const record = { ballot, value: null, ops: "", atMs: 0 };
          return { kind: "applied", record, isCreated: false };
        },
        async accept(node, request) {
          const isReal = request.records.every(
            ({ record }) => record.ballot.counter < Number.MAX_SAFE_INTEGER,
          );
          return isReal ? await nodes.accept(node, request) : { kind: "held" };
        },
      }),
    },
  },
  "a rejection because a value has expired, which its leader does not store": {
    seed: 1133,
    planted: { ...STEPPING_CLOCKS, ...nodeOf(KeepsExpired) },
  },
  "copies whose TTL restarts": { seed: 21, planted: nodeOf(RestartsTtl) },
};
