/**
 * @module
 * Three Redis databases as voters, their keeper in this process, and a Worker's requests to them.
 */

import { MaintenanceRows } from "../../../durable-objects/quorum-consistency/maintenance-rows.ts";
import {
  NodeMaintenance,
  type RoundResult,
} from "../../../durable-objects/quorum-consistency/node-maintenance.ts";
import type { Sql } from "../../../durable-objects/sql.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import {
  type StoreTraffic,
  storeTraffic,
} from "../../../shared/kernel/store-calls/store-traffic.ts";
import { type After, after, sleep } from "../../../shared/kernel/time.ts";
import type { ConsensusResult } from "../../../shared/protocols/quorum-consistency/agree.ts";
import { newBallot } from "../../../shared/protocols/quorum-consistency/ballot.ts";
import { read } from "../../../shared/protocols/quorum-consistency/read.ts";
import type { MaintenanceQuorum } from "../../../shared/protocols/quorum-consistency/recover-node.ts";
import {
  createVoterFactory,
  type MakeVoters,
} from "../../../shared/protocols/quorum-consistency/redis/redis-node.ts";
import { handOff } from "../../../shared/protocols/quorum-consistency/repair.ts";
import { NoAgreement } from "../../../shared/protocols/quorum-consistency/round-failure.ts";
import { VoterHealth } from "../../../shared/protocols/quorum-consistency/voter-health.ts";
import { write } from "../../../shared/protocols/quorum-consistency/write.ts";
import type { Precondition, RecordWritten } from "../../../shared/protocols/records/write-types.ts";
import { countBilledCommands } from "../../../shared/redis/billed-commands.ts";
import { text } from "../../../shared/redis/reply.ts";
import { type RedisDatabase, upstashDatabase } from "../../../shared/redis/upstash.ts";
import { PATIENT_TIMEOUT_MS, patientRedis } from "../../../shared/testing/patient-redis.ts";
import type { IsolateDatabase } from "../../runtime/test/isolate.ts";

export const NODES = ["node-1", "node-2", "node-3"] as const;

const clock = () => Date.now();
/** Long enough for a busy machine. */
const NODE_MS = 3_000;
const DEADLINE_MS = 20_000;
const ROUNDS_MAX = 200;
let ops = 0;

export interface PutOptions {
  readonly condition?: Precondition;
  readonly deadlineMs?: number;
  readonly quorum?: MaintenanceQuorum;
  readonly ttlMs?: number;
}

export class Fixture {
  readonly rows: MaintenanceRows;
  readonly keeper: NodeMaintenance;
  /** How much the clock of this process is ahead. */
  laterMs = 0;
  after: After = after;
  #stoppedAtMs: number | null = null;
  readonly #pending: Promise<unknown>[] = [];
  readonly #peers = new VoterHealth();
  readonly #databases: ReadonlyMap<string, Pick<RedisDatabase, "port">>;
  readonly #makeVoters: MakeVoters;

  constructor(
    databases: ReadonlyMap<string, IsolateDatabase>,
    sql: Sql,
    voters: readonly string[] = NODES,
  ) {
    this.#makeVoters = createVoterFactory(
      "test",
      voters.map((id) => ({ id, role: "voter" as const, database: id })),
    );
    this.#databases = new Map(
      [...databases].map(([id, database]) => [
        id,
        "url" in database ? upstashDatabase(database, clock) : { port: () => database },
      ]),
    );
    this.rows = new MaintenanceRows(sql);
    this.keeper = new NodeMaintenance({
      rows: this.rows,
      quorum: () => this.quorum({ deadlineMs: 20_000, nodeMs: NODE_MS }),
      newId: () => crypto.randomUUID(),
    });
  }

  /** Runs rounds of the keeper until nothing is left to do. */
  async settle(): Promise<void> {
    const blocked = { inMs: 50, isBlocked: true };
    let next: RoundResult = { inMs: 0, isBlocked: false };
    for (let round = 0; next.isBlocked || next.inMs === 0; round += 1) {
      if (round === ROUNDS_MAX) throw new Error("the keeper still has work after the last round");
      await sleep(Math.min(next.inMs ?? 0, 50));
      next = await this.keeper.round().catch((error: unknown) => {
        if (!(error instanceof UpstreamError || error instanceof NoAgreement)) throw error;
        return blocked;
      });
    }
  }

  /**
   * A round during which the keeper's clock stands still. A normal round stops after half a second, even if it is
   * unfinished.
   */
  unhurriedRound(): Promise<RoundResult> {
    this.#stoppedAtMs = clock();
    return this.keeper.round().finally(() => {
      this.#stoppedAtMs = null;
    });
  }

  /** Deletes all data of a node, as if it had lost its disk. */
  async emptyNode(id: string): Promise<void> {
    await this.run(id, ["FLUSHALL"]);
  }

  /** Sends a command to the database of a node. */
  async run(id: string, command: [string, ...(string | number)[]]): Promise<void> {
    const database = this.#databases.get(id);
    if (database !== undefined) await inspect(database).command(command);
  }

  /** How many commands all nodes have run, those inside scripts included. */
  async commands(): Promise<number> {
    // A call returns after two replies. Until the third node has caught up, the next call may cost more.
    await Promise.all(this.#pending.splice(0));
    let calls = 0;
    for (const database of this.#databases.values()) {
      const stats = text(await inspect(database).command(["INFO", "commandstats"]));
      calls += countBilledCommands(stats);
    }
    return calls;
  }

  quorum({ deadlineMs = DEADLINE_MS, nodeMs = NODE_MS, traffic = storeTraffic(clock) } = {}) {
    const { deadline } = scope(deadlineMs);
    const ownClock = () => (this.#stoppedAtMs ?? clock()) + this.laterMs;
    const redisNamed = (name: string) => {
      const database = this.#databases.get(name);
      if (database === undefined) throw new Error(`there is no node ${name}`);
      return database.port({ deadline, traffic });
    };
    return {
      voters: this.#makeVoters(redisNamed, { timeoutMs: () => nodeMs }),
      attempts: { deadline, clock: ownClock, random: Math.random, sleep },
      after: this.after,
      peers: this.#peers,
      onDataLost: () => {},
      onReturned: () => {},
      waitUntil: (work) => this.#pending.push(work),
    } satisfies MaintenanceQuorum;
  }

  /** A write, together with the work that follows its reply. */
  async put(key: string, value: string | null, options: PutOptions = {}): Promise<RecordWritten> {
    const { result, missed } = await this.write(key, value, options);
    const missing = await missed;
    if (missing.length > 0) await handOff(this.quorum().voters, key, missing);
    return result;
  }

  write(
    key: string,
    value: string | null,
    { condition = { kind: "none" }, deadlineMs = DEADLINE_MS, quorum, ...expiry }: PutOptions = {},
    traffic?: StoreTraffic,
  ): Promise<ConsensusResult<RecordWritten>> {
    const content = value === null ? null : { valueBase64: btoa(value), contentType: "text/plain" };
    const op = { id: String(++ops).padStart(32, "0"), body: "", nonce: "" };
    const options = { deadlineMs, ...(traffic === undefined ? {} : { traffic }) };
    return write(quorum ?? this.quorum(options), key, { content, condition, op, ...expiry });
  }

  async get(key: string, traffic?: StoreTraffic): Promise<string | null> {
    const { record } = await read(this.quorum(traffic === undefined ? {} : { traffic }), key);
    return record.content === null ? null : atob(record.content.valueBase64);
  }

  /** Leaves an abandoned promise, like a proposer that dies after the prepare phase. */
  async promiseOnly(id: string, key: string): Promise<void> {
    const voter = this.quorum().voters.find((node) => node.id === id);
    const ballot = newBallot(clock, Math.random, "");
    const request = { withContent: false, needsRecord: false, withTime: false };
    await voter?.prepare(key, { epoch: "", ballot, ...request });
  }

  /** Waits until every node responds again. */
  async reached(): Promise<void> {
    for (let isBack = false; !isBack;) {
      isBack = await this.held("any").then(
        () => true,
        (error: unknown) => {
          if (!(error instanceof UpstreamError)) throw error;
          return false;
        },
      );
      if (!isBack) await sleep(50);
    }
  }

  /** The value that each node holds. */
  async held(key: string): Promise<readonly (string | null)[]> {
    const answers = await Promise.all(this.quorum().voters.map((voter) => voter.read(key)));
    return answers.map((result) =>
      result.kind === "holds" && result.record.content !== null
        ? atob(result.record.content.valueBase64)
        : null,
    );
  }

  /** Starts deleting all keys, and returns the operation's ID. Throws the `detail` of a refusal. */
  async bootstrap(): Promise<string> {
    const start = await this.keeper.beginBootstrap();
    if (start.kind === "refused") throw new Error(start.detail);
    return start.operation;
  }
}

function scope(deadlineMs: number) {
  return { deadline: deadlineAfter(clock, deadlineMs), traffic: storeTraffic(clock) };
}

function inspect(database: Pick<RedisDatabase, "port">) {
  return patientRedis(database.port(scope(PATIENT_TIMEOUT_MS)));
}
