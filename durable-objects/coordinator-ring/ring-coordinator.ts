/**
 * @module
 * The RingCoordinator object decides which nodes serve which partition. There is one for each deployment. The class
 * only connects storage, the alarm that runs the rounds, and RPC calls to `coordinator.ts`.
 *
 * Requests do not wait for the coordinator while the ring is stable. The protocol's code is in
 * `shared/protocols/coordinator-ring/`.
 *
 * Keys fall into 256 partitions. Each has a configuration, numbered by an epoch, which names three nodes and their
 * leader. The protocol is Multi-Paxos (Lamport, 2001) with one ballot per partition, a separate configuration master as
 * in Vertical Paxos (Lamport, Malkhi and Zhou, 2009), and joint quorums as in Raft (Ongaro and Ousterhout, 2014,
 * section 6).
 *
 * - Writes. The leader checks the condition and orders the write. The Worker copies the record to both followers, and
 *   acknowledges it once one has stored it.
 * - Reads. The Worker queries the leader, and checks with a second node that there is no newer leader. A lease would
 *   save that request, but every election would have to wait for it to expire.
 * - Elections. The coordinator asks the nodes to promise a higher epoch, after which they reject lower ones. Once two
 *   have promised, the old leader cannot complete a write, and the configuration is published. Before the new leader
 *   uses an older key, it fetches the newest record from a second node.
 * - Expiry. A call that finds an expired value stores a tombstone before it reports the key as missing, so a leader
 *   with a slow clock cannot resurrect the value.
 * - Membership changes. While data is copied, a write needs two of the old nodes and two of the new ones.
 * - One empty node. The node has lost its promises, so it rejects everything until the coordinator readmits and refills
 *   it.
 * - A database that has lost its last writes. If it leads, the followers expose it (`lineage.ts`), and a new epoch
 *   recovers the writes from them (`rollback.ts`). A follower is merely behind.
 * - A replaced database. Each call names the last epoch that the node is known to have promised, and a database that
 *   has not promised it counts as empty (`configuration.ts`). As a result, only one database acts as a node during a
 *   deploy.
 * - Two empty nodes. The coordinator closes the partition by publishing a configuration with a single holder. A single
 *   holder is no quorum, so stale data from a restored backup is never read. An operator reopens the partition
 *   (`recovery.ts`), unless the nodes only had wrong addresses (`node-addresses.ts`).
 */
import { DurableObject } from "cloudflare:workers";
import { redisDatabases, storeNodes } from "../../shared/config/databases.ts";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { sleep } from "../../shared/kernel/time.ts";
import type {
  ReportDetails,
  RingReportKind,
} from "../../shared/protocols/coordinator-ring/protocol-context.ts";
import { nodeKeys } from "../../shared/protocols/coordinator-ring/redis/node-keys.ts";
import { redisMaintenance } from "../../shared/protocols/coordinator-ring/redis/redis-maintenance.ts";
import { nodeRemovedError } from "../../shared/protocols/coordinator-ring/redis/redis-nodes.ts";
import { registerExportedClass } from "../binding-fallback.ts";
import { objectStores } from "../redis-stores.ts";
import { setAlarm, wakeBy } from "../set-alarm.ts";
import { Coordinator } from "./coordinator.ts";
import type { Operation, Rejection, StartResult } from "./membership-changes.ts";
import type { RecoveryResult } from "./recovery.ts";
import { type RingEvent, RingRows } from "./ring-rows.ts";
import {
  buildPartitionViews,
  isLost,
  type Location,
  type PartitionViews,
  type RingState,
  toLocation,
} from "./ring-state.ts";

/** Deadline of a call to a node. Most calls have a shorter timeout of their own. */
const CALL_DEADLINE_MS = 20_000;
/** Delay until the next round after a round has thrown. The platform would retry the alarm only a few times. */
const RETRY_AFTER_ERROR_MS = 5_000;
/** Maximum time to wait for probes before an operator gets the last known node states. */
const PROBE_WAIT_MS_MAX = 700;
const REPROBE_DELAY_MS = 100;
/** While an operator polls an operation, it is retried this often, however long it has been blocked. */
const POLLED_RETRY_MS = 2_000;

const clock = () => Date.now();

export interface RingMapText {
  /** `publishedText` of each partition. Empty while there is no ring yet. */
  readonly texts: readonly string[];
  readonly down: readonly string[];
}

/** Workers of other versions also send this report, so its fields must keep their names. */
export interface FailureReport extends ReportDetails {
  readonly partition: number;
  readonly node: string;
  readonly complaint: RingReportKind;
}

registerExportedClass("RingCoordinator");

/** Elects the leaders of `kv.ring`, and brings its nodes up to date. Bind it as `RING_COORDINATOR`. */
export class RingCoordinator<Env extends WorkerEnv = WorkerEnv> extends DurableObject<Env> {
  readonly #rows: RingRows;
  readonly #coordinator: Coordinator;

  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, env);
    this.#rows = new RingRows(ctx.storage.sql);
    const stores = objectStores(env, clock);
    const configured = storeNodes(stores.config) ?? [];
    const databaseByNode = new Map(configured.map(({ id, database }) => [id, database]));
    const urls = new Map(redisDatabases(stores.config).map(({ name, url }) => [name, url]));
    const redisOf = (node: string) => {
      const database = databaseByNode.get(node);
      if (database === undefined) throw nodeRemovedError();
      return stores.redisNamed(database, deadlineAfter(clock, CALL_DEADLINE_MS));
    };
    this.#coordinator = new Coordinator({
      rows: this.#rows,
      nodes: redisMaintenance({
        keysOf: nodeKeys(stores.config.instance),
        redisOf,
        timeoutMs: () => this.#coordinator.nodeTimeoutMs(),
      }),
      expectedMs: (node) => stores.expectedMs(databaseByNode.get(node) ?? ""),
      configured: configured.map((node) => ({ ...node, url: urls.get(node.database) ?? "" })),
      clock,
      newId: () => crypto.randomUUID(),
    });
    // A deploy has changed an address. Workers may notice no failure, so the coordinator cannot wait for a report.
    if (this.#coordinator.isRoundDue()) void ctx.blockConcurrencyWhile(() => this.#wakeIn(0));
  }

  /**
   * Returns which nodes serve which partition. The first call starts creating the ring, so retry until the map is not
   * empty.
   */
  async map(): Promise<RingMapText> {
    await this.#scheduleRound();
    const isReady = this.#rows.metadata.phase === "ready";
    return {
      texts: isReady ? this.#coordinator.texts() : [],
      down: isReady ? this.#coordinator.down() : [],
    };
  }

  /** Accepts reports from a Worker. A failure starts a round immediately, which probes the nodes. */
  async complain(reports: readonly FailureReport[]): Promise<void> {
    for (const { partition, node, complaint, ...details } of reports) {
      this.#coordinator.reported(partition, node, complaint, details);
    }
    await this.#scheduleRound();
  }

  async state(): Promise<RingState> {
    await this.#refreshNodeStates();
    await this.#scheduleRound();
    return this.#coordinator.state();
  }

  /** The number of partitions that only an operator can repair. This call does not count as use of the ring. */
  async lost(): Promise<number> {
    return this.#rows.partitions.filter(isLost).length;
  }

  /** Returns the nodes that serve a partition, or null if there is no ring yet. */
  async locate(partition: number): Promise<Location | null> {
    await this.#scheduleRound();
    const row = this.#rows.partitions[partition];
    return row === undefined || this.#rows.metadata.phase !== "ready"
      ? null
      : toLocation(this.#rows, row);
  }

  /** Returns the leader and state of each partition without calling any node, or null if there is no ring yet. */
  async partitions(): Promise<PartitionViews | null> {
    await this.#scheduleRound();
    return this.#rows.metadata.phase === "ready" ? buildPartitionViews(this.#rows) : null;
  }

  async events(after: number, limit: number): Promise<readonly RingEvent[]> {
    return this.#rows.events(after, limit);
  }

  async join(node: string): Promise<StartResult> {
    const result = await this.#coordinator.join(node);
    await this.#scheduleRound();
    return result;
  }

  async leave(node: string): Promise<StartResult> {
    await this.#refreshNodeStates();
    const result = this.#coordinator.leave(node);
    await this.#scheduleRound();
    return result;
  }

  async bootstrap(): Promise<StartResult> {
    // If the object crashes after some nodes have promised, the alarm lets the old ring continue.
    const alarm = setAlarm(this.ctx.storage, clock());
    const [result] = await Promise.all([this.#coordinator.bootstrap(), alarm]);
    await this.#scheduleRound();
    return result;
  }

  /** Reopens partitions that have lost their data on two nodes, with the data that the nodes still have. */
  async recover(): Promise<RecoveryResult | Rejection> {
    const reply = await this.#coordinator.recover();
    await this.#scheduleRound();
    return reply;
  }

  async operation(id: string): Promise<Operation | null> {
    await this.#scheduleRound();
    const operation = this.#rows.operations.find(id);
    if (operation?.state === "running") await this.#wakeIn(POLLED_RETRY_MS);
    return operation;
  }

  /**
   * Runs one round. The alarm may fire late or twice, which is safe because every round starts from the stored rows.
   */
  override async alarm(): Promise<void> {
    let delayMs: number | null = RETRY_AFTER_ERROR_MS;
    try {
      delayMs = await this.#coordinator.round();
    } finally {
      await this.#wakeIn(delayMs);
    }
  }

  /** Probes the nodes if the last results are stale. */
  async #refreshNodeStates(): Promise<void> {
    const probeUntilSettled = async () => {
      while (await this.#coordinator.examine()) await sleep(REPROBE_DELAY_MS);
    };
    await Promise.race([probeUntilSettled(), sleep(PROBE_WAIT_MS_MAX)]);
  }

  /** Sets the alarm if work remains, such as work that a previous instance left or a ring that does not exist yet. */
  async #scheduleRound(): Promise<void> {
    await this.#wakeIn(this.#coordinator.nextRoundMs());
  }

  /** Sets the alarm, unless an earlier one is already set or `delayMs` is null. */
  async #wakeIn(delayMs: number | null): Promise<void> {
    if (delayMs !== null) await wakeBy(this.ctx.storage, clock() + delayMs);
  }
}
