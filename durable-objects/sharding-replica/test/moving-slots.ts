/**
 * @module
 * Moves slots with the real scripts while callers write, delete and read in them. Between any two calls of the
 * directory a seed chooses what happens: requests of callers, late copies of earlier calls, a crash of the directory
 * before or after a call, a lost call, a lost reply, or a rollback.
 */
import { toMember } from "../../../functions/sharding-replica/redis/records.ts";
import { createFixture, type Fixture } from "../../../functions/sharding-replica/test/fixture.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { locateSlot } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import type { RedisPort, Script } from "../../../shared/redis/port.ts";
import type { Sql } from "../../sql.ts";
import { ROLLBACK_MS } from "../migrate.ts";
import { DirectoryRows } from "../rows.ts";
import { Callers, type Defer, KEYS } from "./callers.ts";

/** The directory crashes here. Its successor keeps its rows. */
class Died extends Error {}

/** Plants a bug: changes a script before it runs, or leaves the call out. */
export type InjectBug = (script: Script, args: readonly (string | number)[]) => Script | "left_out";

const FATES: readonly Fate[] = ["die_before", "die_after", "lost", "unheard"];
const SHARDS = ["a", "b"].map((id) => ({ id, primary: "main", replicas: [] }));
/** More calls than this mean that the directory is making no progress. */
const CALLS_MAX = 600;
const DEATHS_MAX = 6;
/** The fraction of the directory's calls that are duplicated and arrive late. */
const LATE_SHARE = 0.8;

type Fate = "go_on" | "die_before" | "die_after" | "lost" | "unheard";

export interface MigrationScenario {
  readonly random: () => number;
  /** The two slots that move. */
  readonly slots: readonly number[];
}

export interface MovingSlotsDeps {
  readonly redis: RedisPort;
  readonly sql: Sql;
  readonly later: Defer;
  readonly plant?: InjectBug;
}

export class MovingSlots {
  readonly #fixture: Fixture;
  readonly #rows: DirectoryRows;
  readonly #keys = new Map<number, string[]>();
  readonly #callers: Callers;
  #between: (repeat: () => Promise<unknown>) => Promise<Fate> = async () => "go_on";
  #nowMs = Date.now();
  #named = 0;

  constructor({ redis, sql, later, plant = (script) => script }: MovingSlotsDeps) {
    const planted = plantedIn(redis, plant);
    this.#fixture = createFixture({
      sql,
      shards: SHARDS,
      redisNamed: () => planted,
      directoryRedis: () => this.#interrupted(planted),
      clock: () => this.#nowMs,
      sleep: (ms) => this.#callers.sleep(ms),
    });
    this.#rows = new DirectoryRows(sql, () => ({ primary: "main", replicas: [] }));
    this.#callers = new Callers(this.#fixture, later);
  }

  /** Moves each slot to the other shard, or back. Returns the first error; null when there was none. */
  async run({ random, slots }: MigrationScenario): Promise<string | null> {
    const reply = await this.#fixture.directory.map();
    if (reply.kind !== "map") return reply.kind;
    const { map } = reply;
    const moves = slots.map((slot) => {
      const source = locateSlot(map, slot).shard.id;
      return { slot, source, target: source === "a" ? "b" : "a" };
    });
    const id = crypto.randomUUID();
    const callers = this.#callers.begin(this.#keysOf(slots), random);
    await callers.turn(KEYS);
    this.#rows.startMigration({ id, kind: "join", shard: "b" }, moves);
    const wrong = await this.#untilMoved(id, random);
    this.#between = async () => "go_on";
    return (await callers.end()) ?? wrong;
  }

  async #untilMoved(id: string, random: () => number): Promise<string | null> {
    const late: (() => Promise<unknown>)[] = [];
    let [calls, deaths] = [0, 0];
    this.#between = async (repeat) => {
      calls += 1;
      if (calls > CALLS_MAX) throw new Error("the slots do not get there");
      if (random() < 0.02) this.#fixture.directory.rollBack(id);
      await this.#callers.turn(Math.floor(random() * 4));
      if (random() < LATE_SHARE) late.push(repeat);
      if (random() < LATE_SHARE) await late.splice(Math.floor(random() * late.length), 1)[0]?.();
      if (deaths >= DEATHS_MAX || random() > 0.1) return "go_on";
      deaths += 1;
      return FATES[Math.floor(random() * FATES.length)] ?? "go_on";
    };
    for (;;) {
      try {
        const waitMs = await this.#fixture.directory.work();
        if (waitMs === null) return null;
        this.#nowMs += random() < 0.5 ? ROLLBACK_MS : waitMs / 2;
        if (random() < 0.2) this.#fixture.directory.rollBack(id);
        await this.#callers.turn(2);
      } catch (error) {
        if (error instanceof Died) this.#fixture.replaceDirectory();
        else if (!(error instanceof UpstreamError)) return String(error);
      }
    }
  }

  #interrupted(redis: RedisPort): RedisPort {
    return {
      command: redis.command,
      script: async (...given) => {
        const fate = await this.#between(() => redis.script(...given));
        if (fate === "die_before") throw new Died();
        if (fate === "lost") throw noResponseError("not_applied");
        const reply = await redis.script(...given);
        if (fate === "die_after") throw new Died();
        if (fate === "unheard") throw noResponseError("unknown");
        return reply;
      },
    };
  }

  /** Finds key names for the slots in turn. Names that belong to other slots are kept for later. */
  #keysOf(slots: readonly number[]): readonly string[] {
    return Array.from({ length: KEYS }, (_, index) =>
      this.#keyOf(slots[index % slots.length] ?? 0),
    );
  }

  #keyOf(slot: number): string {
    for (;;) {
      const known = this.#keys.get(slot)?.pop();
      if (known !== undefined) return known;
      const key = `k${++this.#named}`;
      const at = toMember("test", key).slot;
      this.#keys.set(at, [...(this.#keys.get(at) ?? []), key]);
    }
  }
}

function noResponseError(outcome: "not_applied" | "unknown"): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault: "timeout", outcome });
}

function plantedIn(redis: RedisPort, plant: InjectBug): RedisPort {
  return {
    command: redis.command,
    async script(script, keys, args, options) {
      const planted = plant(script, args);
      return planted === "left_out" ? [] : await redis.script(planted, keys, args, options);
    },
  };
}
