/**
 * @module
 * Implementations that are wrong, each in one way. A simulation that does not find these faults would prove nothing.
 */
import type { RecordWritten } from "../../records/write-types.ts";
import { toFullRecord } from "../agree.ts";
import { maxBallot, NO_BALLOT, newBallot } from "../ballot.ts";
import { hasExpired } from "../expiry.ts";
import { MAJORITY, type Quorum, queryVoters, type VoterReply } from "../query-voters.ts";
import { toVisibleRecord } from "../read.ts";
import { type VotedRecord, versionOf } from "../record.ts";
import { accept } from "../round.ts";
import { NoAgreement } from "../round-failure.ts";
import type {
  Accept,
  AcceptedRecord,
  AcceptResult,
  Prepare,
  PrepareResult,
  ReadResult,
  Voter,
} from "../voter.ts";
import { applyWrite, write } from "../write.ts";
import type { SystemUnderTest } from "./chaos-run.ts";
import { FIRST_EPOCH } from "./cluster.ts";
import { ModelNode } from "./model-node.ts";
import { type Register, register } from "./workload.ts";

/** Returns the newest of the first two replies, and repairs nothing. */
async function newest(quorum: Quorum, name: string): Promise<AcceptedRecord<VotedRecord>> {
  const { decision } = await queryVoters(quorum, {
    first: MAJORITY,
    send: (voter) => voter.read(name),
    evaluate: (replies: readonly VoterReply<ReadResult>[]) => {
      const held = replies.flatMap(({ result }) => (result?.kind === "holds" ? [result] : []));
      const isEnough = held.length >= MAJORITY;
      if (!isEnough && replies.length < quorum.voters.length) return null;
      const [found = null] = held.toSorted((a, b) => (a.ballot < b.ballot ? 1 : -1));
      return { kind: "final", decision: isEnough ? found : null };
    },
  });
  if (decision === null) throw new NoAgreement("too_few_nodes", "not_applied");
  return decision;
}

const readNewest: Register["read"] = async (quorum, name) => (await newest(quorum, name)).record;

/** Treats an expired value as deleted, but stores no tombstone. */
const readByClocks: Register["read"] = (quorum, name) => {
  const voters = quorum.voters.map((voter) => ({
    ...voter,
    read: async (key: string) => {
      const result = await voter.read(key);
      return result.kind === "holds" ? { ...result, ...toVisibleRecord(result) } : result;
    },
  }));
  return register.read({ ...quorum, voters }, name);
};

/** Writes without getting promises from the nodes. */
const writeUnpromised =
  (isAboveFound: boolean): Register["write"] =>
  async (quorum, name, request) => {
    const { clock, random, deadline } = quorum.attempts;
    const found = await newest(quorum, name);
    const ballot = newBallot(clock, random, isAboveFound ? found.ballot : NO_BALLOT);
    const write = { ...request, expiresAtMs: deadline.expiresAtMs };
    const { record: head, result } = applyWrite(found.record, ballot, write, clock());
    const record = head && toFullRecord(head);
    if (record === null) return result;
    const proposed = { ballot, epoch: found.epoch, record, expiresAtMs: write.expiresAtMs };
    const accepted = await accept(quorum, name, proposed);
    if (accepted.kind === "accepted") return result;
    throw new NoAgreement("contended", "unknown");
  };

/** The same quorum, but `change` is applied to every promise. */
function withPromises(quorum: Quorum, change: (result: PrepareResult) => PrepareResult): Quorum {
  const voters = quorum.voters.map(
    (voter): Voter => ({
      ...voter,
      prepare: async (name, request) => change(await voter.prepare(name, request)),
    }),
  );
  return { ...quorum, voters };
}

/** Removes from a record the list of the writes that led to it. */
function withoutHistory(result: PrepareResult): PrepareResult {
  if (result.kind !== "promised") return result;
  const { record } = result;
  return { ...result, record: { ...record, history: [NO_BALLOT, ...record.history.slice(-1)] } };
}

class Refusal extends Error {
  readonly written: RecordWritten;
  constructor(written: RecordWritten) {
    super();
    this.written = written;
  }
}

/** Returns a rejection as soon as the newest record is seen. */
const rejectEarly: Register["write"] = async (quorum, name, request) => {
  const { deadline, clock } = quorum.attempts;
  const observe = (result: PrepareResult) => {
    if (result.kind !== "promised") return result;
    const version = versionOf(result.record);
    const write = { ...request, expiresAtMs: deadline.expiresAtMs };
    const { result: written } = applyWrite(result.record, "", write, clock());
    if (written.kind === "refused" && version !== null) throw new Refusal(written);
    return result;
  };
  try {
    return (await write(withPromises(quorum, observe), name, request)).result;
  } catch (error) {
    if (error instanceof Refusal) return error.written;
    throw error;
  }
};

/** Does not wait for a late voter, but assumes that it has promised the ballot and holds nothing. */
const hurry: Register["write"] = async (quorum, name, request) => {
  const { attempts, peers } = quorum;
  const voters = quorum.voters.map((voter) => ({
    ...voter,
    prepare: (key: string, wanted: Prepare) => {
      const record = { content: null, history: [NO_BALLOT], ops: [] };
      const held = { epoch: maxBallot(wanted.epoch, FIRST_EPOCH), ballot: NO_BALLOT, record };
      const assumed = { kind: "promised", nowMs: null, ...held } as const;
      const late = attempts.sleep(peers.timeoutMs).then(() => assumed);
      return Promise.race([voter.prepare(key, wanted), late]);
    },
  }));
  return (await write({ ...quorum, voters }, name, request)).result;
};

class Amnesiac extends ModelNode {
  override lose(): void {
    const { members } = this;
    super.lose();
    this.vote(members ?? "", "0");
  }
}

/** Forgets a value when it expires, as if its record had a TTL. */
class Forgetful extends ModelNode {
  override read(members: string, name: string, nowMs: number): ReadResult {
    this.#forget(name, nowMs);
    return super.read(members, name, nowMs);
  }

  override prepare(members: string, name: string, request: Prepare, nowMs: number): PrepareResult {
    this.#forget(name, nowMs);
    return super.prepare(members, name, request, nowMs);
  }

  #forget(name: string, nowMs: number): void {
    const record = this.registers.get(name)?.record ?? null;
    if (record !== null && hasExpired(versionOf(record), nowMs)) this.registers.delete(name);
  }
}

/** Ignores epochs. Only one run in a thousand finds this, so `lost-promise.test.ts` tests it directly. */
export class NodeIgnoringEpochs extends ModelNode {
  override accept(members: string, name: string, request: Accept, nowMs: number): AcceptResult {
    const held = this.read(members, name, nowMs);
    const epoch = held.kind === "holds" ? held.epoch : request.epoch;
    return super.accept(members, name, { ...request, epoch }, nowMs);
  }
}

export const INJECTED_BUGS = {
  "a quorum without consensus: R + W > N, and the highest version wins": {
    register: { read: readNewest, write: writeUnpromised(true) },
  },
  "a last write that wins by the Workers' clocks": {
    register: { read: register.read, write: writeUnpromised(false) },
  },
  "reads that repair nothing": { register: { ...register, read: readNewest } },
  "a write that is proposed again although it was applied": {
    register: {
      ...register,
      write: async (quorum, name, request) =>
        (await write(withPromises(quorum, withoutHistory), name, request)).result,
    },
  },
  "a refusal because of a record that no majority holds": {
    register: { ...register, write: rejectEarly },
  },
  "a write that does not wait for the promise of a late voter": {
    register: { ...register, write: hurry },
  },
  "reads that judge by themselves whether a value has expired": {
    register: { ...register, read: readByClocks },
    mayExpire: true,
  },
  "nodes that forget a value when it expires": {
    makeNode: (id: string) => new Forgetful(id),
    mayExpire: true,
  },
  "a node that votes after it has lost its data": { makeNode: (id: string) => new Amnesiac(id) },
} as const satisfies Readonly<Record<string, SystemUnderTest>>;
