/**
 * @module
 * The operations of the shard directory, which decides which shard owns which slots. Workers fetch the shard map from
 * the directory every few seconds, and whenever a shard reports that their map is stale.
 */

import type { StoreShard } from "../../shared/config/databases.ts";
import { isUpstreamSubrequestLimit, UpstreamError } from "../../shared/kernel/errors.ts";
import type { Clock, Sleep } from "../../shared/kernel/time.ts";
import { shardKeys } from "../../shared/protocols/sharding-replica/keys.ts";
import { locateSlot, type ShardMap } from "../../shared/protocols/sharding-replica/shard-map.ts";
import type { ShardStore } from "../../shared/protocols/sharding-replica/shard-state.ts";
import { isFull } from "../../shared/redis/even-if-full.ts";
import { explainFailure } from "../../shared/redis/explain-failure.ts";
import type { RedisPort } from "../../shared/redis/port.ts";
import type { Sql } from "../sql.ts";
import { acceptLoss, addShard, type BootstrapDeps, bootstrap } from "./bootstrap.ts";
import { migrate } from "./migrate.ts";
import { SourceLost } from "./move-slots.ts";
import { planMoves } from "./ownership.ts";
import {
  type Promotion,
  type PromotionContext,
  promote,
  resumeOldPrimaries,
} from "./promote-replica.ts";
import {
  canBeUndone,
  DirectoryRows,
  type Migration,
  type MigrationPhase,
  type ShardRow,
} from "./rows.ts";

export interface DirectoryDeps {
  readonly sql: Sql;
  readonly instance: string;
  /** All configured shards, including those without slots. */
  readonly shards: readonly StoreShard[];
  /** Returns a database by its name in `redisDatabases`. */
  readonly redisNamed: (name: string) => RedisPort;
  /**
   * Returns a database's URL. The URL identifies the database, whereas its name may refer to a different database after
   * the next deploy.
   */
  readonly addressOf: (name: string) => string;
  readonly clock: Clock;
  readonly sleep: Sleep;
  readonly newId: () => string;
}

/** `data_lost`: some slots have no owner. An operator must accept the loss before they are served as empty. */
export type MapReply =
  { readonly kind: "map"; readonly map: ShardMap } | { readonly kind: "data_lost" };

/** The shard map, and the migration in progress. */
export interface Overview {
  readonly map: ShardMap;
  readonly migration: Pick<Migration, "id" | "kind" | "shard"> | null;
  /** The slots that are moving, with their next owner. */
  readonly moving: readonly { readonly slot: number; readonly target: string }[];
}

export type MigrationStart =
  | { readonly kind: "started"; readonly migration: string }
  | {
      readonly kind:
        | "already_member"
        | "migration_running"
        | "unknown_shard"
        | "last_shard"
        | "data_lost";
    };

export type FailoverReply = Promotion | { readonly kind: "unknown_shard" | "data_lost" };

export type RollbackReply =
  | { readonly kind: "rolling_back"; readonly migration: string }
  | { readonly kind: "too_late" | "unknown" };

export interface MigrationState {
  readonly id: string;
  readonly phase: MigrationPhase;
  readonly movedSlots: number;
  readonly totalSlots: number;
  readonly copiedKeys: number;
  readonly longestPauseMs: number;
  /** Why the migration is stalled, has given up or has left copies behind; null when nothing is wrong. */
  readonly trouble: string | null;
}

/**
 * How long one alarm handler works before it leaves the rest to the next alarm. The platform terminates a handler after
 * 15 minutes.
 */
const WORK_MS_MAX = 60_000;

/** Delay before a shard that did not respond is retried. */
export const RETRY_MS = 1_000;

export class Directory {
  readonly #deps: DirectoryDeps;
  readonly #rows: DirectoryRows;
  readonly #bootstrapDeps: BootstrapDeps;
  #queueTail: Promise<void> = Promise.resolve();
  #queuedTasks = 0;
  /** Reasons why a migration is stalled, keyed by the database or shard that causes the stall. */
  readonly #stallReasons = new Map<string, string>();
  /** Databases that rejected their last write because they were full. */
  readonly #fullDatabases = new Set<string>();
  /** Why the last `work()` failed. Each reason is logged once. */
  #loggedStallReason: string | undefined;

  constructor(deps: DirectoryDeps) {
    this.#deps = deps;
    this.#rows = new DirectoryRows(deps.sql, (shard) => resolveDatabases(deps, shard));
    this.#bootstrapDeps = {
      rows: this.#rows,
      shards: deps.shards,
      storeOf: (shard) => this.#storeOf(shard),
      storeAt: (database, shard) => this.#storeAt(database, shard),
    };
    this.#forgetDeployedPromotions();
  }

  /** Returns the shard map. The first call assigns the slots to the shards. */
  async map(): Promise<MapReply> {
    const rows = this.#rows;
    if (rows.map() === null) {
      await this.#serialized(
        async () => rows.map() !== null || (await bootstrap(this.#bootstrapDeps, false)),
      );
    }
    const map = rows.map();
    return map === null ? { kind: "data_lost" } : { kind: "map", map };
  }

  /** Returns null if data was lost and no operator has accepted the loss yet. */
  async overview(): Promise<Overview | null> {
    const reply = await this.map();
    if (reply.kind === "data_lost") return null;
    const running = this.#rows.runningMigration();
    const migration =
      running === null ? null : { id: running.id, kind: running.kind, shard: running.shard };
    const moving = this.#rows
      .moves()
      .flatMap(({ slot, target, step }) => (step === "switched" ? [] : [{ slot, target }]));
    return { map: reply.map, migration, moving };
  }

  /** Resumes serving slots whose data was lost. Returns how many of them are now empty. */
  acceptLoss(): Promise<number> {
    return this.#serialized(async () => {
      if (this.#rows.map() === null) await bootstrap(this.#bootstrapDeps, true);
      return await acceptLoss(this.#bootstrapDeps);
    });
  }

  async start(kind: "join" | "leave", shard: string): Promise<MigrationStart> {
    const rows = this.#rows;
    const reply = await this.map();
    if (reply.kind === "data_lost") return reply;
    const configured = this.#deps.shards.find(({ id }) => id === shard);
    const members = new Set(
      reply.map.owners.map((_, slot) => locateSlot(reply.map, slot).shard.id),
    );
    if (rows.runningMigration() !== null) return { kind: "migration_running" };
    if (kind === "join" && members.has(shard)) return { kind: "already_member" };
    if (configured === undefined || (kind === "leave" && !members.has(shard))) {
      return { kind: "unknown_shard" };
    }
    if (kind === "leave" && members.size === 1) return { kind: "last_shard" };
    if (!rows.shards().some(({ id }) => id === shard)) {
      rows.publish(() => addShard(rows, configured.id));
    }
    const moves = planMoves(rows.map() ?? reply.map, kind, shard);
    const id = this.#deps.newId();
    rows.startMigration({ id, shard, kind }, moves);
    return { kind: "started", migration: id };
  }

  migration(id: string): MigrationState | null {
    const rows = this.#rows;
    const migration = rows.migration(id);
    if (migration === null) return null;
    const { phase, totalSlots, copiedKeys, longestPauseMs } = migration;
    const movedSlots = this.#movedSlots(migration);
    const isRunning = rows.runningMigration()?.id === migration.id;
    const stalled = isRunning ? [...this.#stallReasons.values()].slice(0, 1) : [];
    const trouble = [...rows.notices(migration.id), ...stalled].join(" ") || null;
    return { id: migration.id, phase, movedSlots, totalSlots, copiedKeys, longestPauseMs, trouble };
  }

  rollBack(id: string): RollbackReply {
    const rows = this.#rows;
    const migration = rows.migration(id);
    if (migration === null) return { kind: "unknown" };
    const { phase } = migration;
    if (!canBeUndone(phase) && phase !== "rolling_back") return { kind: "too_late" };
    rows.setPhase(migration.id, phase, "rolling_back");
    return { kind: "rolling_back", migration: migration.id };
  }

  /**
   * Promotes the replica with the newest data to the shard's primary. A running migration waits until the promotion
   * has finished.
   */
  async promote(
    shard: string,
    { acceptLoss = false }: { readonly acceptLoss?: boolean } = {},
  ): Promise<FailoverReply> {
    const reply = await this.map();
    if (reply.kind === "data_lost") return reply;
    return await this.#serialized(async () => {
      const row = this.#rows.shards().find(({ id }) => id === shard);
      const configured = this.#deps.shards.find(({ id }) => id === shard);
      if (row === undefined || configured === undefined) return { kind: "unknown_shard" };
      const { replicas } = resolveDatabases(this.#deps, row);
      const candidates = configured.replicas.filter(({ database }) => replicas.includes(database));
      return await promote(this.#promotionContext(), { row, replicas: candidates, acceptLoss });
    });
  }

  /** Whether `work()` has anything to do: a migration is running, or a shard is waiting for its old primary. */
  hasWork(): boolean {
    const rows = this.#rows;
    return rows.runningMigration() !== null || rows.shards().some(({ isDown }) => isDown === 1);
  }

  /**
   * Continues a migration. Returns the milliseconds until more work is due, or null if everything is done. The result
   * is `RETRY_MS` if a shard is still waiting for its old primary.
   */
  work(): Promise<number | null> {
    return this.#serialized(async () => {
      const deadlineMs = this.#deps.clock() + WORK_MS_MAX;
      const mayContinue = () => this.#queuedTasks === 0 && this.#deps.clock() < deadlineMs;
      const notify = (text: string) => this.#notify(text);
      const context = { ...this.#bootstrapDeps, clock: this.#deps.clock, mayContinue, notify };
      try {
        await resumeOldPrimaries(this.#promotionContext());
        const waitMs = await migrate(context);
        this.#stallReasons.clear();
        this.#loggedStallReason = undefined;
        return waitMs ?? (this.hasWork() ? RETRY_MS : null);
      } catch (error) {
        // The subrequest limit is not a shard failure, and the next alarm has a new budget.
        if (isUpstreamSubrequestLimit(error)) return 0;
        this.#recordStall(error);
        throw error;
      }
    });
  }

  /** Once the configuration names a promoted database as the primary, a later one may list it as a replica again. */
  #forgetDeployedPromotions(): void {
    const { shards, addressOf } = this.#deps;
    for (const row of this.#rows.shards()) {
      const primary = shards.find(({ id }) => id === row.id)?.primary;
      if (primary === undefined || addressOf(primary) !== row.promoted) continue;
      this.#rows.publish(() => this.#rows.saveShard({ ...row, promoted: "" }));
    }
  }

  #recordStall(error: unknown): void {
    if (error instanceof SourceLost) {
      const text = `Shard ${error.shard} has lost the data of some slots. Restore its Redis database, or accept the loss: POST /sharding-replica/bootstrap.`;
      this.#stallReasons.set(error.shard, text);
    }
    for (const database of isFull(error) ? this.#fullDatabases : []) {
      const text = `The Redis database ${database} is full. Upgrade its plan, and the migration continues.`;
      this.#stallReasons.set(database, text);
    }
    const [trouble] = this.#stallReasons.values();
    if (trouble === undefined || trouble === this.#loggedStallReason) return;
    this.#loggedStallReason = trouble;
    const migration = this.#rows.runningMigration();
    if (migration !== null) console.warn(`Shard migration ${migration.id} is stalled. ${trouble}`);
  }

  #notify(text: string): void {
    const migration = this.#rows.runningMigration();
    if (migration === null || this.#rows.notices(migration.id).includes(text)) return;
    this.#rows.addNotice(migration.id, text);
    console.warn(`Shard migration ${migration.id}: ${text}`);
  }

  #promotionContext(): PromotionContext {
    const { clock, sleep, addressOf } = this.#deps;
    return { ...this.#bootstrapDeps, clock, sleep, addressOf };
  }

  /** Runs tasks one at a time. While another task is waiting, a migration yields after its current batches of slots. */
  async #serialized<Result>(work: () => Promise<Result>): Promise<Result> {
    const before = this.#queueTail;
    this.#queuedTasks += 1;
    const result = before.then(() => {
      this.#queuedTasks -= 1;
      return work();
    });
    this.#queueTail = result.then(
      () => {},
      () => {},
    );
    return await result;
  }

  #movedSlots({ phase, totalSlots }: Migration): number {
    if (phase === "done") return totalSlots;
    if (phase === "rolled_back") return 0;
    const moves = this.#rows.moves();
    const onTarget = moves.filter(({ step, isBack }) => (step === "switched") !== (isBack === 1));
    const cleaned = phase === "cleaning" ? totalSlots - moves.length : 0;
    return cleaned + onTarget.length;
  }

  #storeOf(shard: string): ShardStore {
    const row = this.#rows.shards().find(({ id }) => id === shard);
    if (row === undefined) throw new RangeError("a shard that the directory does not know");
    return this.#storeAt(resolveDatabases(this.#deps, row).primary, shard);
  }

  #storeAt(database: string, shard: string): ShardStore {
    const { redisNamed, instance } = this.#deps;
    const redis = observeRedis(
      () => redisNamed(database),
      (error, isWrite) => {
        // A full database does not necessarily stall the migration, because a call that frees space is retried.
        if (isFull(error)) this.#fullDatabases.add(database);
        else if (error !== null) {
          const text = `The Redis database ${database} ${explainFailure(error)}. The migration continues once that is fixed.`;
          this.#stallReasons.set(database, text);
        } else if (isWrite || !this.#fullDatabases.has(database)) {
          this.#fullDatabases.delete(database);
          this.#stallReasons.delete(database);
        }
      },
    );
    return { redis, keys: shardKeys(instance, shard) };
  }
}

/** Wraps a Redis client so that `onResult` runs after each call, with the error or with null on success. */
function observeRedis(
  redis: () => RedisPort,
  onResult: (error: UpstreamError | null, isWrite: boolean) => void,
): RedisPort {
  const watch = async <Result>(isWrite: boolean, call: () => Promise<Result>): Promise<Result> => {
    try {
      const reply = await call();
      onResult(null, isWrite);
      return reply;
    } catch (error) {
      if (error instanceof UpstreamError && !isUpstreamSubrequestLimit(error))
        onResult(error, isWrite);
      throw error;
    }
  };
  return {
    command: (...args) => watch(false, () => redis().command(...args)),
    script: (...args) => watch(!args[0].isReadOnly, () => redis().script(...args)),
  };
}

/**
 * Returns a shard's primary and replicas. A promoted replica acts as the primary, and the shard has no replicas, until
 * the configuration names that database as the primary.
 */
function resolveDatabases({ shards, addressOf }: DirectoryDeps, { id, promoted }: ShardRow) {
  const configured = shards.find((shard) => shard.id === id);
  const replicas = configured?.replicas.map(({ database }) => database) ?? [];
  const primary = replicas.find((database) => addressOf(database) === promoted);
  if (primary !== undefined) return { primary, replicas: [] };
  return { primary: configured?.primary ?? "", replicas };
}
