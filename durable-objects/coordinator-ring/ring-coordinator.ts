/**
 * @module
 * The RingCoordinator object decides which nodes serve which partition. There is one for each deployment. The class only
 * connects storage, the alarm that runs the rounds, and RPC calls to `coordinator.ts`.
 *
 * Requests do not wait for it while nothing changes. The protocol's code is in `shared/protocols/coordinator-ring/`.
 *
 * Keys fall into 256 partitions. Each has a configuration, numbered by an epoch, which names three nodes and their
 * leader. The protocol is Multi-Paxos (Lamport, 2001) with one ballot per partition, a separate configuration master as
 * in Vertical Paxos (Lamport, Malkhi and Zhou, 2009), and joint quorums as in Raft (Ongaro and Ousterhout, 2014, section
 * 6).
 *
 * - Writes. The leader checks the condition and orders the write. The Worker copies the record to both followers, and
 *   acknowledges it once one has stored it.
 * - Reads. The Worker queries the leader, and checks with a second node that there is no newer one. A lease would save
 *   that request, but every election would have to wait for it to expire.
 * - Elections. The coordinator asks the nodes to promise a higher epoch, after which they reject lower ones. Once two
 *   have promised, the old leader cannot complete a write, and the configuration is published. Before the new leader uses
 *   an older key, it fetches the newest record from a second node.
 * - Expiry. Whoever finds a value expired stores its deletion before reporting it, so a leader with a slow clock cannot
 *   resurrect it.
 * - Membership changes. While data is copied, a write needs two of the old nodes and two of the new ones.
 * - One empty node. It has forgotten its promises, so it rejects everything until the coordinator readmits and refills
 *   it.
 * - A replaced database. Each call names the last epoch that the node is known to have promised, and a database that
 *   has not promised it counts as empty (`configuration.ts`). So only one database acts as a node during a deploy.
 * - Two empty nodes. The coordinator closes the partition by publishing a configuration with a single holder. That has no
 *   quorum, so nobody reads stale data from a restored backup. An operator reopens it (`recovery.ts`), unless
 *   the nodes only had wrong addresses (`node-addresses.ts`).
 */
import { DurableObject } from "cloudflare:workers";
import { redisDatabases, storeNodes } from "../../shared/config/databases.ts";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { sleep } from "../../shared/kernel/time.ts";
import type { RingNews } from "../../shared/protocols/coordinator-ring/protocol-context.ts";
import { nodeKeys } from "../../shared/protocols/coordinator-ring/redis/node-keys.ts";
import { redisMaintenance } from "../../shared/protocols/coordinator-ring/redis/redis-maintenance.ts";
import { nodeGone } from "../../shared/protocols/coordinator-ring/redis/redis-nodes.ts";
import { needsNoBinding } from "../binding-fallback.ts";
import { objectStores } from "../redis-stores.ts";
import { wakeBy } from "../set-alarm.ts";
import { Coordinator } from "./coordinator.ts";
import type { Begun, Operation, Refused } from "./membership-changes.ts";
import type { Recovered } from "./recovery.ts";
import { type RingEvent, RingRows } from "./ring-rows.ts";
import {
  isLost,
  type Location,
  locationOf,
  type PartitionViews,
  type RingState,
  stateOf,
  viewsOf,
} from "./ring-state.ts";

/** The longest call to a node. Most calls have a shorter timeout of their own. */
const CALL_MS = 20_000;
/** Until the next round when one has thrown. The platform would repeat the alarm only a few times. */
const AFTER_BUG_MS = 5_000;
/** The longest wait for nodes before an operator gets what is known of them. */
const EXAMINED_MS = 700;
const EXAMINE_AGAIN_MS = 100;

const clock = () => Date.now();

export interface RingMapText {
  /** `publishedText` of each partition. Empty while there is no ring yet. */
  readonly texts: readonly string[];
  readonly down: readonly string[];
}

/** A Worker of another version may send it, so its fields keep their names. */
export interface FailureReport {
  readonly partition: number;
  readonly node: string;
  readonly complaint: RingNews;
  /** The key of a `deleted` record still exists for so long. */
  readonly inMs?: number;
}

needsNoBinding("RingCoordinator");

export class RingCoordinator extends DurableObject<WorkerEnv> {
  readonly #rows: RingRows;
  readonly #coordinator: Coordinator;

  constructor(ctx: DurableObjectState, env: WorkerEnv) {
    super(ctx, env);
    this.#rows = new RingRows(ctx.storage.sql);
    const stores = objectStores(env, clock);
    const configured = storeNodes(stores.config) ?? [];
    const databaseOf = new Map(configured.map(({ id, database }) => [id, database]));
    const urls = new Map(redisDatabases(stores.config).map(({ name, url }) => [name, url]));
    const redisOf = (node: string) => {
      const database = databaseOf.get(node);
      if (database === undefined) throw nodeGone();
      return stores.redisNamed(database, deadlineAfter(clock, CALL_MS));
    };
    this.#coordinator = new Coordinator({
      rows: this.#rows,
      nodes: redisMaintenance({
        keysOf: nodeKeys(stores.config.instance),
        redisOf,
        timeoutMs: () => this.#coordinator.nodeTimeoutMs(),
      }),
      configured: configured.map((node) => ({ ...node, url: urls.get(node.database) ?? "" })),
      clock,
      newId: () => crypto.randomUUID(),
    });
    // A deploy has changed an address, which no Worker may have a reason to report.
    if (this.#coordinator.isRoundDue()) void ctx.blockConcurrencyWhile(() => this.#wakeIn(0));
  }

  /** Which nodes serve which partition. The first call creates the ring; call again until there is one. */
  async map(): Promise<RingMapText> {
    await this.#plan();
    const isReady = this.#rows.facts.phase === "ready";
    return {
      texts: isReady ? this.#coordinator.texts() : [],
      down: isReady ? this.#coordinator.down() : [],
    };
  }

  /** Takes reports of a Worker. After a failure, a round starts at once and examines the nodes. */
  async complain(reports: readonly FailureReport[]): Promise<void> {
    for (const { partition, node, complaint, inMs } of reports) {
      this.#coordinator.reported(partition, node, complaint, inMs);
    }
    await this.#plan();
  }

  async state(): Promise<RingState> {
    await this.#examine();
    await this.#plan();
    return stateOf(this.#rows, this.#coordinator.members());
  }

  /** The number of partitions that only an operator can repair. This call does not count as use of the ring. */
  async lost(): Promise<number> {
    return this.#rows.partitions.filter(isLost).length;
  }

  /** Null while there is no ring yet. */
  async locate(partition: number): Promise<Location | null> {
    await this.#plan();
    const row = this.#rows.partitions[partition];
    return row === undefined || this.#rows.facts.phase !== "ready"
      ? null
      : locationOf(this.#rows, row);
  }

  /** Null while there is no ring yet. Calls no node. */
  async partitions(): Promise<PartitionViews | null> {
    await this.#plan();
    return this.#rows.facts.phase === "ready" ? viewsOf(this.#rows) : null;
  }

  async events(after: number, limit: number): Promise<readonly RingEvent[]> {
    return this.#rows.events(after, limit);
  }

  async join(node: string): Promise<Begun> {
    const begun = await this.#coordinator.join(node);
    await this.#plan();
    return begun;
  }

  async leave(node: string): Promise<Begun> {
    await this.#examine();
    const begun = this.#coordinator.leave(node);
    await this.#plan();
    return begun;
  }

  async discard(): Promise<string> {
    // If the object stops while the nodes answer, the alarm continues the work.
    const alarm = this.ctx.storage.setAlarm(clock());
    const [operation] = await Promise.all([this.#coordinator.discard(), alarm]);
    return operation;
  }

  /** Opens partitions again that have lost their data on two nodes, with what the nodes still have. */
  async recover(): Promise<Recovered | Refused> {
    const reply = await this.#coordinator.recover();
    await this.#plan();
    return reply;
  }

  async operation(id: string): Promise<Operation | null> {
    await this.#plan();
    return this.#rows.operations.find(id);
  }

  /** May run late or twice: every round starts from the stored rows. */
  override async alarm(): Promise<void> {
    let delayMs: number | null = AFTER_BUG_MS;
    try {
      delayMs = await this.#coordinator.round();
    } finally {
      await this.#wakeIn(delayMs);
    }
  }

  /** Probes the nodes if the last results are stale. */
  async #examine(): Promise<void> {
    const examined = async () => {
      while (await this.#coordinator.examine()) await sleep(EXAMINE_AGAIN_MS);
    };
    await Promise.race([examined(), sleep(EXAMINED_MS)]);
  }

  /** Sets the alarm if something is left to do. An earlier instance may have left it, or the ring does not exist yet. */
  async #plan(): Promise<void> {
    await this.#wakeIn(this.#coordinator.restMs());
  }

  /** Keeps an earlier alarm. Null sets none. */
  async #wakeIn(delayMs: number | null): Promise<void> {
    if (delayMs !== null) await wakeBy(this.ctx.storage, clock() + delayMs);
  }
}
