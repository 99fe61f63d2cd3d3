/**
 * @module
 * The Durable Object `QuorumKeeper`, one for each instance. The class is a shell around `node-maintenance.ts`, and sets
 * an alarm while work is pending.
 *
 * Reads and writes never pass through this object, and continue without it. It sleeps until a Worker finds a node that
 * needs repair, deletes a key, or writes one that expires. If it loses its storage, it accepts the nodes as they are.
 * If two nodes have lost their data, it waits for an operator, because there is no way to determine which writes were
 * acknowledged.
 */
import { DurableObject } from "cloudflare:workers";
import { redisDatabases, storeNodes } from "../../shared/config/databases.ts";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { after, raceTimeout, sleep, TimedOut } from "../../shared/kernel/time.ts";
import { createVoterFactory } from "../../shared/protocols/quorum-consistency/redis/redis-node.ts";
import { NoAgreement } from "../../shared/protocols/quorum-consistency/round-failure.ts";
import { VoterHealth } from "../../shared/protocols/quorum-consistency/voter-health.ts";
import { registerExportedClass } from "../binding-fallback.ts";
import { objectStores } from "../redis-stores.ts";
import { setAlarm, wakeBy } from "../set-alarm.ts";
import { MaintenanceRows, type Operation } from "./maintenance-rows.ts";
import {
  type BootstrapStart,
  type NodeEvent,
  NodeMaintenance,
  RECHECK_MS,
  type RoundResult,
} from "./node-maintenance.ts";

const ROUND_DEADLINE_MS = 20_000;
/** Timeout of a call to a node. It can be generous, because no caller is waiting. */
const NODE_TIMEOUT_MS = 1_000;
const RETRY: RoundResult = { inMs: 500, isBlocked: true };
/** Delay until the next round if an alarm handler never finishes. */
const WATCHDOG_MS = 60_000;
/** Maximum time to wait for probes before a health check gets the last known result. */
const PROBE_WAIT_MS_MAX = 500;

const clock = () => Date.now();

registerExportedClass("QuorumKeeper");

/** Repairs the nodes of `kv.quorum` that have missed writes. Bind it as `QUORUM_KEEPER`. */
export class QuorumKeeper<Env extends WorkerEnv = WorkerEnv> extends DurableObject<Env> {
  readonly #rows: MaintenanceRows;
  readonly #maintenance: NodeMaintenance;
  readonly #addresses: string;
  /**
   * The earliest time that callers have requested for the next round while the current round is running. Null while no
   * round is running.
   */
  #requestedAtMs: number | null = null;

  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, env);
    this.#rows = new MaintenanceRows(ctx.storage.sql);
    const { config, redisNamed } = objectStores(env, clock);
    const nodes = storeNodes(config) ?? [];
    const makeVoters = createVoterFactory(config.instance, nodes);
    const peers = new VoterHealth();
    const quorum = () => {
      const deadline = deadlineAfter(clock, ROUND_DEADLINE_MS);
      return {
        voters: makeVoters((name) => redisNamed(name, deadline), {
          timeoutMs: () => NODE_TIMEOUT_MS,
        }),
        attempts: { deadline, clock, random: Math.random, sleep },
        after,
        peers,
        onDataLost: () => {},
        onReturned: () => {},
        waitUntil: () => {},
      };
    };
    this.#maintenance = new NodeMaintenance({
      rows: this.#rows,
      quorum,
      newId: () => crypto.randomUUID(),
    });
    const urls = new Map(redisDatabases(config).map(({ name, url }) => [name, url]));
    this.#addresses = nodes.map(({ id, database }) => `${id}=${urls.get(database)}`).join(" ");
    // A deploy may have fixed the problem that the keeper is backing off from, or brought back a replaced database.
    const { isFounded, addresses } = this.#rows.metadata;
    if (isFounded && addresses !== this.#addresses) {
      void ctx.blockConcurrencyWhile(() => this.#scheduleRound(0));
    }
  }

  /**
   * Schedules the removal of a deleted or expiring record in `inMs`. An earlier scheduled collection takes precedence.
   */
  async attend(inMs: number): Promise<void> {
    this.#maintenance.deleted(inMs, clock());
    await this.#scheduleRound(inMs);
  }

  /** Schedules a round in `inMs`, or earlier. */
  async #scheduleRound(inMs: number): Promise<void> {
    const atMs = clock() + inMs;
    if (this.#requestedAtMs !== null) {
      this.#requestedAtMs = Math.min(this.#requestedAtMs, atMs);
      return;
    }
    await wakeBy(this.ctx.storage, atMs);
  }

  /** Called when a Worker finds a node that may need repair. Starts a round, unless the problem is already known. */
  async notice(event: NodeEvent): Promise<void> {
    await this.#scheduleRound(this.#maintenance.delayAfterMs(event));
  }

  async bootstrap(): Promise<BootstrapStart> {
    // If the object crashes after the nodes have lost their votes, the alarm resumes the work.
    await this.#scheduleRound(WATCHDOG_MS);
    const start = await this.#maintenance.beginBootstrap();
    if (start.kind === "begun") await this.#scheduleRound(0);
    return start;
  }

  async startRepair(kind: "replay" | "repair", node: string): Promise<string> {
    const id = this.#maintenance.begin(kind, node);
    await this.#scheduleRound(0);
    return id;
  }

  async operation(id: string): Promise<Operation | null> {
    const operation = this.#maintenance.operation(id);
    if (operation?.state === "running") await this.#scheduleRound(RECHECK_MS);
    return operation;
  }

  /** Returns the number of nodes that have lost their data, if an operator must intervene. Otherwise 0. */
  async lost(): Promise<number> {
    const check = async () => {
      const { lostNodes, isRoundDue } = await this.#maintenance.checkLoss();
      if (isRoundDue) await this.#scheduleRound(0);
      return lostNodes;
    };
    return await raceTimeout(after, PROBE_WAIT_MS_MAX, check()).catch((error: unknown) => {
      if (!(error instanceof TimedOut)) throw error;
      return this.#rows.metadata.lostNodes;
    });
  }

  /** Runs one round. The platform may call it twice, which is safe. */
  override async alarm(): Promise<void> {
    const { storage } = this.ctx;
    let atMs = Number.POSITIVE_INFINITY;
    this.#requestedAtMs = atMs;
    try {
      await setAlarm(storage, clock() + WATCHDOG_MS);
      const addresses = this.#addresses;
      if (this.#rows.metadata.addresses !== addresses)
        this.#rows.update({ addresses, blockedSinceMs: null });
      const inMs = this.#maintenance.pauseMs(await this.#round(), clock());
      if (inMs !== null) atMs = clock() + inMs;
      atMs = Math.min(atMs, this.#requestedAtMs);
    } finally {
      this.#requestedAtMs = null;
    }
    await (atMs === Number.POSITIVE_INFINITY ? storage.deleteAlarm() : setAlarm(storage, atMs));
  }

  async #round(): Promise<RoundResult> {
    try {
      return await this.#maintenance.round();
    } catch (error) {
      if (!(error instanceof UpstreamError || error instanceof NoAgreement)) throw error;
      return RETRY;
    }
  }
}
