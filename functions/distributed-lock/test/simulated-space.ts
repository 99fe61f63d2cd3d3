/**
 * @module
 * A simulated lock server: the production code, with simulated nodes behind a simulated network. It can be restarted at
 * any moment, which stops its work, fails its open calls, and leaves only its rows.
 */

import { ForcedReleaseLog } from "../../../durable-objects/distributed-lock/forced-release-log.ts";
import { GroupCommit } from "../../../durable-objects/distributed-lock/group-commit.ts";
import {
  NODES_WITHOUT_REDIS,
  type SendSteps,
} from "../../../durable-objects/distributed-lock/lock-node.ts";
import { LockRows } from "../../../durable-objects/distributed-lock/lock-rows.ts";
import { LockSpace } from "../../../durable-objects/distributed-lock/lock-space.ts";
import type { LockState } from "../../../durable-objects/distributed-lock/lock-state.ts";
import {
  BatchScheduler,
  NodeBatcher,
} from "../../../durable-objects/distributed-lock/node-batcher.ts";
import { ModelNode } from "../../../durable-objects/distributed-lock/test/model-node.ts";
import { GroupCommitWindow } from "../../../durable-objects/group-commit-window.ts";
import type { Sql } from "../../../durable-objects/sql.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { After } from "../../../shared/kernel/time.ts";
import type { Network } from "../../../shared/testing/simulation/network.ts";
import type { Simulation } from "../../../shared/testing/simulation/simulation.ts";
import type { CallSpace, LockServerStub } from "../lock-calls.ts";

export const NODES = ["n1", "n2", "n3"] as const;

export const STORE_MODES = ["with Redis", "without Redis"] as const;
/** The last mode starts without Redis, and each restart adds or removes Redis. */
export type StoreMode = (typeof STORE_MODES)[number] | "while Redis is added and removed";

interface Life {
  isOver: boolean;
  readonly stub: LockServerStub;
  /** Callbacks that fail the open calls. */
  readonly open: Set<() => void>;
}

const NEVER = new Promise<never>(() => {});

export interface SimulatedSpaceOptions {
  /** Survives restarts. */
  readonly sql: Sql;
  /** Default: with Redis. */
  readonly form?: StoreMode;
  /** Wraps the object that callers reach, to inject a bug. */
  readonly disguise?: (stub: LockServerStub, space: LockSpace) => LockServerStub;
  readonly rowsOf?: (sql: Sql, newId: () => string) => LockRows;
  readonly lostResponses?: number;
}

export class SimulatedSpace {
  readonly nodes: ReadonlyMap<string, ModelNode>;
  /** How far the Durable Object's clock is ahead. */
  clockStepMs = 0;
  /** Added to the latency of messages. */
  answersTakeMs = 0;
  requests = 0;
  /** If set, all nodes reject every step with this Redis error code. */
  refusal: string | null = null;
  readonly #world: Simulation;
  readonly #network: Network;
  readonly #options: SimulatedSpaceOptions;
  #life: Life | null = null;
  #rows: LockRows | null = null;
  #hasRedis: boolean;
  #ids = 0;

  constructor(world: Simulation, network: Network, options: SimulatedSpaceOptions) {
    this.#world = world;
    this.#network = network;
    this.#options = options;
    this.#hasRedis = (options.form ?? "with Redis") === "with Redis";
    this.nodes = new Map(NODES.map((id) => [id, new ModelNode(world.clock)]));
  }

  readonly newId = (): string => `id${++this.#ids}`;

  /** Restarts the Durable Object. The new instance starts on the next call. */
  restart(): void {
    const life = this.#life;
    this.#life = null;
    if (life === null) return;
    if (this.#options.form === "while Redis is added and removed") this.#hasRedis = !this.#hasRedis;
    life.isOver = true;
    for (const fail of life.open) fail();
  }

  /** Whether the object would let its waiters reconnect first if it restarted now. */
  hasStoredWait(): boolean {
    return (this.#rows?.waitsUntilMs ?? 0) > this.#world.clock() + this.clockStepMs;
  }

  /** Reads a lock's state once, and returns null if too few nodes respond. */
  async state(lock: string): Promise<LockState | null> {
    const result = await this.callSpace((stub) =>
      stub.inspect({ instance: "i", tenant: "t", space: "s" }, lock),
    );
    return result?.kind === "found" ? result : null;
  }

  readonly callSpace: CallSpace = (call) =>
    new Promise((resolve, reject) => {
      const world = this.#world;
      const fail = () => {
        const error = { dependency: "durable-object", fault: "unreachable" } as const;
        reject(new UpstreamError({ ...error, outcome: "unknown" }));
      };
      world.after(world.between(1, 3), () => {
        this.#life ??= this.#begin();
        const life = this.#life;
        life.open.add(fail);
        const end = (result: () => void) => {
          if (life.isOver) return;
          life.open.delete(fail);
          const isLost = world.chance(this.#options.lostResponses ?? 0);
          world.after(world.between(1, 3) + this.answersTakeMs, isLost ? fail : result);
        };
        call(life.stub).then(
          (result) => end(() => resolve(result)),
          (error) => end(() => reject(error)),
        );
      });
    });

  #begin(): Life {
    const world = this.#world;
    const { sql, rowsOf, disguise } = this.#options;
    const rows = rowsOf?.(sql, this.newId) ?? new LockRows(sql, this.newId);
    this.#rows = rows;
    const clock = () => Math.floor(world.clock() + this.clockStepMs);
    const open = new Set<() => void>();
    const isOver = () => life.isOver;
    const after: After = (ms, work) => {
      let isCancelled = false;
      world.after(ms, () => {
        if (!isCancelled && !life.isOver) work();
      });
      return {
        cancel() {
          isCancelled = true;
        },
      };
    };
    const turn = new GroupCommit(after, new GroupCommitWindow());
    const gate = new BatchScheduler(after);
    const nodeOf = (id: string) =>
      new NodeBatcher(id, clock, this.#sendTo(id, rows.object, isOver), gate);
    const space = new LockSpace({
      rows,
      forceLog: new ForcedReleaseLog(sql),
      clock,
      random: world.random,
      newId: this.newId,
      nodes: this.#hasRedis ? NODES.map(nodeOf) : NODES_WITHOUT_REDIS,
      after,
      turn: turn.next,
    });
    const check = (resource: string, fence: number) => rows.check(resource, fence, clock());
    const stub = stubOf(space, check, turn);
    const life: Life = { isOver: false, open, stub: disguise?.(stub, space) ?? stub };
    return life;
  }

  #sendTo(id: string, object: string, isOver: () => boolean): SendSteps {
    return async (steps, timeoutMs) => {
      this.requests += 1;
      const action = () => this.nodes.get(id)?.run(object, steps) ?? [];
      try {
        const result = await this.#network.call({ from: "object", to: id, timeoutMs, action });
        if (this.refusal === null) return result;
        const rejected = { dependency: "redis", fault: "refused", outcome: "not_applied" } as const;
        throw new UpstreamError({ ...rejected, storeCode: this.refusal });
      } finally {
        if (isOver()) await NEVER;
      }
    };
  }
}

type Check = (
  ...sent: Parameters<LockServerStub["check"]>
) => Awaited<ReturnType<LockServerStub["check"]>>;

export function stubOf(space: LockSpace, check: Check, turn: GroupCommit): LockServerStub {
  return {
    acquire: (_, sent) => space.acquire(sent),
    leave: async (_, call) => space.leave(call),
    heartbeat: (_, lock, lease, ttlMs) => space.heartbeat(lock, lease, ttlMs),
    async release(_, lock, lease, op) {
      await turn.next();
      return space.release(lock, lease, op);
    },
    force: (_, ...given) => space.force(...given),
    forced: async () => [],
    inspect: (_, lock) => space.state(lock),
    held: async (_, page) => space.held(page),
    edges: async () => space.edges(),
    check: async (resource, fence) => check(resource, fence),
  };
}
