import { beforeAll, describe, it, onTestFinished } from "vitest";
import type { MigrationPhase } from "../../../durable-objects/sharding-replica/rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { createFixture, type Fixture, type Isolate, newSession } from "./fixture.ts";

/** `RESHARDING_KEYS=100000 npx vitest run functions/sharding-replica/test/resharding` for the long run. */
const KEYS = Number(process.env["RESHARDING_KEYS"] ?? 2_000);
const RUN_MS_MAX = 60_000 + KEYS * 10;
const BATCH = 100;
const HOUR_MS = 3_600_000;
const CALLERS = 12;
/** How many writes the callers must manage while slots move. The long run prints how fast they were. */
const WRITES_MIN = 500;
const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: "main", replicas: [] }));

const redis = useDirectRedis();
let fixture: Fixture;
let nowMs = Date.now();

beforeAll(async () => {
  fixture = createFixture({
    sql: memorySql(),
    shards: SHARDS,
    redisNamed: () => redis,
    clock: () => nowMs,
  });
  await fixture.directory.map();
});

/** Callers that write and delete their own keys, some with a TTL, and read them back through another Worker. */
class Load {
  readonly held = new Map<string, string | null>();
  readonly wrong: string[] = [];
  writes = 0;
  longestMs = 0;
  #isOver = false;
  readonly #running: Promise<void>[];

  constructor(isolates: readonly [Isolate, Isolate]) {
    this.#running = Array.from({ length: CALLERS }, (_, caller) => this.#run(isolates, caller));
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#running);
  }

  async #run([one, other]: readonly [Isolate, Isolate], caller: number): Promise<void> {
    const random = seededRandom(caller + 1);
    const session = newSession();
    for (let turn = 0; !this.#isOver; turn += 1) {
      const key = `k${Math.floor((random() * KEYS) / CALLERS) * CALLERS + caller}`;
      const value = random() < 0.3 ? null : `${caller}-${turn}`;
      const ttlMs = [undefined, undefined, HOUR_MS, 1][Math.floor(random() * 4)];
      const worker = random() < 0.5 ? one : other;
      const startedAtMs = performance.now();
      const written = await (value === null
        ? worker.delete(session, key)
        : worker.put(session, key, value, { ttlMs }));
      this.longestMs = Math.max(this.longestMs, performance.now() - startedAtMs);
      this.writes += 1;
      if (written.kind !== "decided") this.wrong.push(`${key} was ${written.kind}`);
      const reader = worker === one ? other : one;
      const isExpiring = value !== null && ttlMs === 1;
      const goneAtMs = isExpiring ? Date.now() + 1 : 0;
      while (Date.now() < goneAtMs) await reader.textOf(session, key);
      const held = isExpiring ? null : value;
      this.held.set(key, held);
      const shown = await reader.textOf(session, key);
      if (shown !== held) this.wrong.push(`${key} shows ${shown}, not ${held}`);
    }
  }
}

/** Runs a migration, and rolls it back as soon as it reaches the given phase. With null, it finishes. */
async function migrate(kind: "join" | "leave", undoneIn: MigrationPhase | null): Promise<string> {
  const { directory } = fixture;
  const started = await directory.start(kind, "d");
  if (started.kind !== "started") throw new Error(started.kind);
  const phase = () => directory.migration(started.migration)?.phase ?? "done";
  let isOver = false;
  const undo = async () => {
    while (!isOver && undoneIn !== null && phase() !== undoneIn) {
      await new Promise((next) => setImmediate(next));
    }
    if (undoneIn !== null) directory.rollBack(started.migration);
  };
  const undone = undo();
  for (let waitMs = await directory.work(); waitMs !== null; waitMs = await directory.work()) {
    nowMs += waitMs;
  }
  isOver = true;
  await undone;
  return phase();
}

describe("adding and removing a shard under load", { tags: "race" }, () => {
  it(
    "loses no write and resurrects no deleted value, whichever phase is rolled back",
    async ({ expect }) => {
      const isolates = [fixture.isolate(), fixture.isolate()] as const;
      for (let from = 0; from < KEYS; from += BATCH) {
        const keys = Array.from({ length: BATCH }, (_, place) => `k${from + place}`);
        await Promise.all(keys.map((key) => isolates[0].put(newSession(), key, "first")));
      }
      const load = new Load(isolates);
      onTestFinished(() => load.end());
      const startedAtMs = performance.now();
      for (const phase of ["dual", "copying", "verifying", "switching"] as const) {
        expect(await migrate("join", phase), phase).toBe("rolled_back");
      }
      const joinedAtMs = performance.now();
      expect(await migrate("join", null)).toBe("done");
      const joinSeconds = (performance.now() - joinedAtMs) / 1_000;
      expect(await migrate("leave", "switching")).toBe("rolled_back");
      expect(await migrate("leave", null)).toBe("done");
      const seconds = (performance.now() - startedAtMs) / 1_000;
      await load.end();
      expect(load.wrong).toEqual([]);
      const found = fixture.isolate();
      for (let key = 0; key < KEYS; key += 1) {
        const held = load.held.has(`k${key}`) ? load.held.get(`k${key}`) : "first";
        expect(await found.textOf(newSession(), `k${key}`, "primary"), `k${key}`).toBe(held);
      }
      expect(load.writes).toBeGreaterThan(WRITES_MIN);
      if (KEYS > 2_000)
        console.log({ seconds, joinSeconds, writes: load.writes, longestMs: load.longestMs });
    },
    RUN_MS_MAX,
  );
});
