/**
 * @module
 * A whole ring in a simulation. The coordinator and the Workers run the real code on models of the nodes, while
 * messages get lost and nodes fail. The clients' responses are recorded as a history.
 */

import { History } from "../../../shared/histories/history.ts";
import type { Condition, KeyValueCall } from "../../../shared/histories/register-model.ts";
import type { Attempts } from "../../../shared/kernel/attempts.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { nodesOf } from "../../../shared/protocols/coordinator-ring/configuration.ts";
import type { RingMaintenance } from "../../../shared/protocols/coordinator-ring/node-interface.ts";
import { indexMember } from "../../../shared/protocols/coordinator-ring/partition.ts";
import type { RingClient } from "../../../shared/protocols/coordinator-ring/protocol-context.ts";
import { readRecord } from "../../../shared/protocols/coordinator-ring/read.ts";
import { modelPort } from "../../../shared/protocols/coordinator-ring/test/model-port.ts";
import { NodeModel } from "../../../shared/protocols/coordinator-ring/test/node-model.ts";
import { writeRecord } from "../../../shared/protocols/coordinator-ring/write.ts";
import { Network, type NetworkConditions } from "../../../shared/testing/simulation/network.ts";
import { Simulation } from "../../../shared/testing/simulation/simulation.ts";
import type { FaultyParts } from "./injected-bugs.ts";
import { RetriedWrites } from "./retried-writes.ts";
import { type FinishedSimulation, type RingHistory, recordWriteResult } from "./ring-history.ts";
import { SimulatedCoordinator } from "./simulated-coordinator.ts";
import { SimulatedMap } from "./simulated-map.ts";
import { type RunningRead, saveState } from "./simulated-rollback.ts";

const NODES = ["a", "b", "c", "d"];
const MOVING = "a";
const OTHER_DATABASE = "a2";
const CLIENTS = 3;
const CALLS = 14;
const PARTITION = 7;
const NODE_TIMEOUT_MS = 40;
const DEADLINE_MS = 900;
export const CLOCK_STEP_MS = 80;
/** For how long nodes go back in time. The clients finish at about the same time. */
const ROLLBACKS_MS = 2_500;
const EXPIRING_SHARE = 0.7;
const LIFE_MS = [20, 400] as const;
/** Longer than a deadline, the clock differences and the late messages together. */
const COLLECT_AFTER_MS = 1_200;

const STORM: NetworkConditions = {
  lostRequest: 0.04,
  lostResponse: 0.04,
  duplicated: 0.06,
  late: 0.05,
  travelMs: [1, 6],
  lateMs: 400,
};

export interface ChaosOptions {
  /** Writes have an `Idempotency-Key`, and some are retried. */
  readonly hasRepeats?: boolean;
  /** Most values expire. */
  readonly hasExpiry?: boolean;
  /** A node moves back and forth between two databases, and each deploy reaches the clients at different times. */
  readonly hasMoves?: boolean;
  /** Nodes lose those of their last writes that the other nodes hold. Their clocks differ, but never go back. */
  readonly hasRollbacks?: boolean;
}

export async function runChaos(
  seed: number,
  atRest: (run: () => void) => unknown,
  planted: FaultyParts = {},
  options: ChaosOptions = {},
): Promise<FinishedSimulation> {
  const ring = new ChaosRing(seed, atRest, planted, options);
  return await ring.run();
}

class ChaosRing {
  readonly #world: Simulation;
  readonly #network: Network;
  readonly #models = new Map<string, NodeModel>();
  readonly #clockOffsets = new Map<string, number>();
  readonly #maps = new Map<string, SimulatedMap>();
  readonly #coordinator: SimulatedCoordinator;
  readonly #planted: FaultyParts;
  readonly #history: RingHistory;
  /** Null when no write has an `Idempotency-Key`. */
  readonly #repeats: RetriedWrites | null;
  readonly #hasExpiry: boolean;
  readonly #hasMoves: boolean;
  readonly #hasRollbacks: boolean;
  #rollbacks = 0;
  /** By the name of their client. */
  readonly #reads = new Map<string, RunningRead>();
  /** The database that each caller has configured for `MOVING`. */
  readonly #addresses = new Map<string, string>();
  #ids = 0;

  constructor(
    seed: number,
    atRest: (run: () => void) => unknown,
    planted: FaultyParts,
    { hasRepeats = false, hasExpiry = false, hasMoves = false, hasRollbacks = false }: ChaosOptions,
  ) {
    this.#world = new Simulation(seed, atRest);
    this.#network = new Network(this.#world);
    this.#planted = planted;
    this.#repeats = hasRepeats ? new RetriedWrites(this.#world) : null;
    this.#hasExpiry = hasExpiry;
    this.#hasMoves = hasMoves;
    this.#hasRollbacks = hasRollbacks;
    this.#history = new History(this.#world.clock);
    for (const node of [...NODES, OTHER_DATABASE]) {
      const clock = () => this.#world.clock() + (this.#clockOffsets.get(node) ?? 0);
      this.#models.set(node, planted.node?.(clock) ?? new NodeModel(clock));
    }
    const port = (from: string) => {
      const nodes = this.#portOf(from);
      return planted.coordinator?.(nodes) ?? nodes;
    };
    const world = this.#world;
    this.#coordinator = new SimulatedCoordinator({
      world,
      port,
      nodes: NODES,
      partition: PARTITION,
      collectAfterMs: planted.collectAfterMs ?? COLLECT_AFTER_MS,
    });
  }

  async run(): Promise<FinishedSimulation> {
    const world = this.#world;
    await world.run(this.#coordinator.bootstrap());
    this.#network.conditions = STORM;
    const clients = Array.from({ length: CLIENTS }, (_, at) => this.#client(`client-${at}`));
    const trouble = Promise.all([this.#trouble(), this.#hasRollbacks && this.#rollBackNodes()]);
    await world.run(Promise.all(clients).then(() => trouble));
    this.#mend();
    await world.run(world.sleep(1_500));
    await world.run(
      Promise.all(["x", "y"].map((key) => this.#call("last", key, { kind: "read" }))),
    );
    // These reads may be the first to reach a node that has lost its data.
    await world.run(world.sleep(1_500));
    this.#coordinator.stop();
    return {
      history: this.#history,
      contradictions: this.#repeats?.contradictions ?? [],
      epochs: this.#coordinator.epochs(),
      rollbacks: { caused: this.#rollbacks, detected: this.#coordinator.rollbacksDetected },
      isSettled: this.#coordinator.isSettled(),
    };
  }

  #portOf(from: string): RingMaintenance {
    const address = this.#addresses.get(from);
    const read = this.#reads.get(from);
    return modelPort((to, action) => {
      const model = this.#modelOf(to, address);
      const deliver = () => {
        const reply = action(model);
        if (read !== undefined && !read.seen.has(model))
          read.seen.set(model, model.records.get(PARTITION)?.get(read.member));
        return reply;
      };
      return this.#network.call({ from, to, timeoutMs: NODE_TIMEOUT_MS, action: deliver });
    });
  }

  #modelOf(node: string, address = MOVING): NodeModel {
    return this.#models.get(node === MOVING ? address : node) as NodeModel;
  }

  /** The database that the coordinator treats as this node. */
  readonly #deployed = (node: string) => this.#modelOf(node, this.#addresses.get("coordinator"));

  #ringClient(name: string, role: "reader" | "writer"): RingClient {
    const world = this.#world;
    const attempts: Attempts = {
      deadline: deadlineAfter(world.clock, DEADLINE_MS),
      clock: world.clock,
      random: world.random,
      sleep: world.sleep,
    };
    const nodes = this.#portOf(name);
    return {
      nodes: this.#planted[role]?.(nodes) ?? nodes,
      map: this.#mapOf(name),
      attempts,
      afterReply: () => {},
    };
  }

  #mapOf(name: string): SimulatedMap {
    const coordinator = this.#coordinator;
    const map =
      this.#maps.get(name) ?? new SimulatedMap(this.#world, this.#network, { name, coordinator });
    this.#maps.set(name, map);
    return map;
  }

  async #client(name: string): Promise<void> {
    const world = this.#world;
    const versions = new Map<string, string>();
    for (let call = 0; call < CALLS; call += 1) {
      await world.sleep(world.between(0, 120));
      const key = world.pick(["x", "x", "y"]);
      const version = versions.get(key);
      const value = `${name}-${call}`;
      const condition = world.pick<{ readonly only?: Condition }>([
        {},
        { only: { kind: "absent" } },
        { only: { kind: "present" } },
        version === undefined ? {} : { only: { kind: "version", version } },
      ]);
      const invocation = world.pick<KeyValueCall>([
        { kind: "read" },
        { kind: "read" },
        { kind: "read" },
        { kind: "write", value, ...condition },
        { kind: "write", value, ...condition },
        { kind: "delete", ...condition },
      ]);
      const expires = this.#hasExpiry && world.chance(EXPIRING_SHARE);
      const ttlMs = expires ? world.between(...LIFE_MS) : undefined;
      const seen = await this.#call(
        name,
        key,
        invocation.kind === "write" ? { ...invocation, ttlMs } : invocation,
      );
      if (seen !== null) versions.set(key, seen);
    }
  }

  /** Returns the version in the response, if there is one. */
  async #call(name: string, key: string, call: KeyValueCall): Promise<string | null> {
    const pending = this.#history.begin(name, key, call);
    const at = { partition: PARTITION, key: { tenant: "t", key } };
    if (call.kind === "read")
      this.#reads.set(name, { member: indexMember(at.key), seen: new Map() });
    const client = this.#ringClient(name, call.kind === "read" ? "reader" : "writer");
    try {
      if (call.kind === "read") {
        const { record } = await readRecord(client, at);
        const { value } = record;
        pending.ended({
          kind: "found",
          record: value === null ? null : { value: value.valueBase64, version: value.version },
        });
        return value?.version ?? null;
      }
      this.#ids += 1;
      const op = { id: `op${this.#ids}`, body: this.#repeats === null ? "" : "body", nonce: "" };
      const content = call.kind === "write" ? { valueBase64: call.value, contentType: "" } : null;
      const only = call.only ?? { kind: "none" as const };
      const condition = only.kind === "present" ? { kind: "exists" as const } : only;
      if (condition.kind === "value") throw new Error("not asked for here");
      const ttlMs = call.kind === "write" ? call.ttlMs : undefined;
      const write = { ...at, content, ttlMs, op, condition };
      const { written } = await writeRecord(client, write);
      const version = recordWriteResult(pending, written);
      await this.#repeats?.maybeRepeat(() => this.#ringClient(name, "writer"), write, written);
      return version;
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      if (call.kind === "read" || error.outcome === "not_applied") pending.notApplied();
      else pending.unknown();
    } finally {
      this.#reads.delete(name);
    }
    return null;
  }

  /** Causes failures that end after a while. */
  async #trouble(): Promise<void> {
    const world = this.#world;
    const { clockStepMs = CLOCK_STEP_MS } = this.#planted;
    for (let turn = 0; turn < 10; turn += 1) {
      await world.sleep(world.between(20, 250));
      if (this.#hasMoves && world.chance(0.4)) this.#move();
      const node = world.pick(NODES);
      const other = world.pick([...NODES, "client-0", "client-1", "coordinator"]);
      world.pick([
        () => this.#restart(node, false),
        () => this.#restart(node, true),
        () => this.#restart(node, true),
        () => this.#network.pause(node, world.between(10, 500)),
        () => this.#network.pause(other, world.between(10, 300)),
        () => this.#cut(node, other),
        () => this.#leaveOnlyLeader(world.pick(["client-0", "client-1", "client-2"])),
        () => this.#setClock(node, world.between(-clockStepMs, clockStepMs)),
        () => this.#coordinator.restart(),
        // Only the rows record which of a moved node's databases is the current one.
        () => (this.#hasMoves ? this.#coordinator.restart() : this.#coordinator.forget()),
        () => this.#coordinator.target(),
        () => this.#coordinator.target(),
      ])();
    }
  }

  #setClock(node: string, offsetMs: number): void {
    const isBack = offsetMs < (this.#clockOffsets.get(node) ?? 0);
    if (!(isBack && this.#hasRollbacks)) this.#clockOffsets.set(node, offsetMs);
  }

  /** Takes one node after another back in time, usually the leader. */
  async #rollBackNodes(): Promise<void> {
    const world = this.#world;
    const endsAtMs = world.clock() + ROLLBACKS_MS;
    while (world.clock() < endsAtMs) {
      const node = (world.chance(0.8) ? this.#coordinator.leader() : null) ?? world.pick(NODES);
      const restore = saveState(this.#deployed(node), PARTITION);
      await world.sleep(world.between(10, 200));
      for (let tries = 0; tries < 20; tries += 1) {
        const current = this.#coordinator.current();
        const others = current && nodesOf(current).filter((other) => other !== node);
        if (others !== null && restore(others.map(this.#deployed), [...this.#reads.values()])) {
          this.#rollbacks += 1;
          // A failover takes time, during which the node's clock passes the ballots that it has lost.
          this.#network.pause(node, 2);
          break;
        }
        await world.sleep(5);
      }
    }
  }

  #move(): void {
    if (!this.#coordinator.canLose(MOVING, this.#deployed)) return;
    const isBack = this.#addresses.get("coordinator") === OTHER_DATABASE;
    const address = isBack ? MOVING : OTHER_DATABASE;
    this.#addresses.set("coordinator", address).set("last", address);
    this.#coordinator.restart();
    for (const client of this.#maps.keys()) {
      this.#world.after(this.#world.between(0, 900), () => this.#addresses.set(client, address));
    }
  }

  #cut(node: string, other: string): void {
    this.#network.cut(node, other);
    const forMs = this.#world.between(20, 400);
    this.#world.after(forMs, () => this.#network.heal(node, other));
  }

  /** The client's writes reach only the leader, which may then fail. */
  #leaveOnlyLeader(client: string): void {
    const world = this.#world;
    const leader = this.#coordinator.leader();
    for (const node of NODES) if (node !== leader) this.#cut(node, client);
    if (leader !== null && world.chance(0.7)) {
      world.after(world.between(20, 200), () => this.#restart(leader, false));
    }
  }

  #restart(node: string, isEmptied: boolean): void {
    const world = this.#world;
    if (isEmptied && !this.#coordinator.canLose(node, this.#deployed)) {
      return;
    }
    this.#network.stop(node);
    if (isEmptied) this.#deployed(node).empty();
    world.after(world.between(1, 500), () => this.#network.start(node));
  }

  #mend(): void {
    this.#network.conditions = {
      ...STORM,
      lostRequest: 0,
      lostResponse: 0,
      late: 0,
      duplicated: 0,
    };
    for (const node of NODES) {
      this.#network.start(node);
      for (const other of NODES) this.#network.heal(node, other);
    }
  }
}
