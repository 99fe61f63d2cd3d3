/**
 * @module
 * Three simulated nodes that processes reach over a simulated network.
 */
import { subrequestLimitError } from "../../../kernel/errors.ts";
import { Network } from "../../../testing/simulation/network.ts";
import type { Simulation } from "../../../testing/simulation/simulation.ts";
import type { Node } from "../node-interface.ts";
import type { MaintenanceQuorum } from "../recover-node.ts";
import { ModelNode } from "./model-node.ts";
import { Process } from "./process.ts";

export const NODES = ["a", "b", "c"] as const;
const MEMBERS = "a b c";
export const FIRST_EPOCH = "0";

export class Cluster {
  readonly world: Simulation;
  readonly network: Network;
  readonly nodes: ReadonlyMap<string, ModelNode>;
  /** How much each node's clock is ahead. */
  readonly aheadMs = new Map<string, number>();
  /** How long a process waits for a node. */
  timeoutMs = 300;
  /** How many requests the nodes were sent. */
  requests = 0;
  /** Requests beyond this count fail as they do at the subrequest limit. */
  requestsMax = Number.POSITIVE_INFINITY;
  /** Called when a node has responded to a `prepare`. */
  onPrepared: (process: Process, node: string) => void = () => {};
  /** Called when a process finds that a node responds again. */
  onBack: (process: Process, node: string) => void = () => {};

  constructor(world: Simulation, makeNode = (id: string) => new ModelNode(id)) {
    this.world = world;
    this.network = new Network(world);
    this.nodes = new Map(NODES.map((id) => [id, makeNode(id)]));
    for (const node of this.nodes.values()) node.vote(MEMBERS, FIRST_EPOCH);
  }

  process(name: string): Process {
    return new Process(name, this.world, this.network);
  }

  quorum(process: Process, deadlineMs: number): MaintenanceQuorum {
    return {
      voters: [...this.nodes].map(([id, node]) => this.#node(process, id, node)),
      attempts: process.attempts(deadlineMs),
      after: process.after,
      peers: process.peers,
      onDataLost: () => {},
      onReturned: (voter) => this.onBack(process, voter),
      waitUntil: () => {},
    };
  }

  #node(process: Process, id: string, node: ModelNode): Node {
    const nowMs = () => this.world.clock() + (this.aheadMs.get(id) ?? 0);
    const send = <Result>(action: () => Result, uploadMs = 0): Promise<Result> => {
      if (this.requests >= this.requestsMax) return Promise.reject(subrequestLimitError("redis"));
      this.requests += 1;
      const delayMs = {
        request: process.distanceMs / 2 + uploadMs,
        response: process.distanceMs / 2,
      };
      return this.network.call({
        from: process.name,
        to: id,
        timeoutMs: this.timeoutMs,
        action,
        delayMs,
      });
    };
    return {
      id,
      read: (name) => send(() => node.read(MEMBERS, name, nowMs())),
      readMany: (names) => send(() => node.readMany(MEMBERS, names, nowMs())),
      list: (request) => send(() => node.list(MEMBERS, request)),
      deleteExpired: (values) => send(() => node.deleteExpired(MEMBERS, values, nowMs())),
      prepare: (name, request) =>
        send(() => {
          const result = node.prepare(MEMBERS, name, request, nowMs());
          this.onPrepared(process, id);
          return result;
        }),
      accept: (name, request) =>
        send(() => node.accept(MEMBERS, name, request, nowMs()), process.uploadMs),
      standing: () => send(() => node.standing(MEMBERS)),
      join: (nonce) => send(() => node.join(nonce, nowMs())),
      admit: (candidate, epoch) => send(() => node.admit(MEMBERS, candidate, epoch)),
      begin: (epoch) => send(() => node.begin(MEMBERS, epoch)),
      names: (stripe, after, limit) => send(() => node.names(stripe, after, limit)),
      ballots: (names) => send(() => node.ballots(names)),
      hint: (other, name) => send(() => node.hint(other, name)),
      hints: (other) =>
        send(() => {
          const pending = node.hints.get(other)?.size ?? 0;
          return { pending, oldestAtMs: null, isOverflowed: false };
        }),
      hinted: (other, limit) => send(() => [...(node.hints.get(other) ?? [])].slice(0, limit)),
      forget: (other, names) =>
        send(() => {
          for (const name of names) node.hints.get(other)?.delete(name);
        }),
      deleted: (beforeMs, limit) => send(() => node.deleted(beforeMs, limit)),
      relist: () => send(() => {}),
      collect: (name, ballot) => send(() => node.collect(MEMBERS, name, ballot)),
    };
  }
}
