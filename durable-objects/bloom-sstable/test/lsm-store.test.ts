import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import type { SizeSettings } from "../size-settings.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import { TestStore } from "./store.ts";

/** For a long run: `STEPS=1000000 npx vitest run durable-objects/bloom-sstable/test/lsm-store` */
const STEPS = Number(process.env["STEPS"] ?? 4_000);
const KEYS = ["a", "a\0", "z/", "ü", "語", "😀"].flatMap((letter) =>
  Array.from({ length: 150 }, (_, at) => `${letter}${at}`),
);
const IN_ORDER = KEYS.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
const TURNS_MAX = 3;
const STEP_MS_MAX = 20;
const TTL_MS_MAX = 6_000;

type Random = () => number;

interface Held {
  readonly text: string;
  readonly version: string;
  readonly untilMs: number;
}

/** Random small sizes: a few writes reach every level, and tables have one block or many. */
function randomShape(random: Random): SizeSettings {
  const between = (least: number, most: number) => Math.floor(least * (most / least) ** random());
  return {
    memtableBytes: between(500, 500_000),
    logBytes: between(1_000, 2_000_000),
    blockBytes: between(50, 8_192),
    tableBytes: between(500, 50_000),
    flushedMax: between(1, 8),
    level1Bytes: between(1_000, 100_000),
    growth: between(2, 8),
    storeBytes: Number.POSITIVE_INFINITY,
    reserveBytes: 1_000_000,
    goneMax: between(1, 200),
  };
}

/** Mostly small, but some values are larger than a block, a table or a memtable, and span several rows of a table. */
function randomSize(random: Random, { memtableBytes }: SizeSettings): number {
  const bytes = Math.floor(random() < 0.95 ? 300 * random() : 300 * 500 ** random());
  // A store never accepts a value that is several times the size of its memtable.
  return Math.min(bytes, 2 * memtableBytes);
}

/** Yields to other work. */
const turn = () => new Promise((resolve) => setImmediate(resolve));

/** Slow storage, so that reads, flushes and compactions run at the same time. */
function slow(storage: TableStorage, random: Random): TableStorage {
  const wait = async () => {
    for (let turns = Math.floor(random() * TURNS_MAX); turns > 0; turns -= 1) await turn();
  };
  return {
    ...storage,
    async write(table, bytes) {
      await wait();
      await storage.write(table, bytes);
      await wait();
    },
    async read(table, at, sizeBytes) {
      await wait();
      return await storage.read(table, at, sizeBytes);
    },
  };
}

describe("a store and a Map", () => {
  it(`return the same results in ${STEPS} random steps with random sizes`, {
    timeout: 3_600_000,
  }, async ({ expect }) => {
    const random = seededRandom(7);
    const upTo = (most: number) => Math.floor(random() * most);
    const anyKey = () => KEYS[upTo(KEYS.length)] ?? "";
    let nowMs = 1_000_000;
    const model = new Map<string, Held>();
    const heldOf = (key: string) => {
      const held = model.get(key);
      return held !== undefined && held.untilMs > nowMs ? held : undefined;
    };
    const reached = { logExtensions: 0, logMerges: 0, wakesFromSnapshot: 0, droppedMemtables: 0 };
    const sql = nodeSql((statement) => {
      if (statement.includes("wal SET last_sequence")) reached.logExtensions += 1;
      if (statement.startsWith("UPDATE wal")) reached.logMerges += 1;
    });
    const storage = slow(sqliteTables(sql), random);
    const clock = () => nowMs;
    let settings = randomShape(random);
    let store = new TestStore({ sql, storage, clock, settings });
    const restart = () => {
      settings = randomShape(random);
      store = store.restarted({ settings });
    };
    let deepest = 0;

    const write = async (key: string, text: string | null, at: string) => {
      const held = heldOf(key);
      const ttlMs = random() < 0.3 ? 1 + upTo(TTL_MS_MAX) : undefined;
      const conditions = [
        { kind: "none" },
        { kind: "none" },
        { kind: "absent" },
        { kind: "exists" },
        { kind: "version", version: held?.version ?? "1" },
      ] as const;
      const condition = conditions[upTo(conditions.length)] ?? conditions[0];
      const isMet = condition.kind === "none" || (condition.kind === "absent") === !held;
      for (;;) {
        const written = await store.write({ key, text, ttlMs, condition });
        if (written.kind === "stalled") {
          await store.runUntilIdle();
          await turn();
          continue;
        }
        if (!isMet) {
          const version = held?.version ?? null;
          expect(written, at).toEqual({
            kind: "refused",
            version,
            isReplayed: false,
            mayHaveForgotten: false,
          });
        } else if (text === null) {
          expect(written, at).toEqual({ kind: "deleted", isReplayed: false });
          model.delete(key);
        } else {
          expect(written, at).toMatchObject({ kind: "written", isCreated: !held });
          const untilMs = nowMs + (ttlMs ?? Number.POSITIVE_INFINITY);
          if (written.kind === "written") {
            model.set(key, { text, version: written.version, untilMs });
          }
        }
        return;
      }
    };
    const expected = (from: string, end: string | null, limit: number, isReversed = false) => {
      const bytes = Buffer.from(from);
      const last = end === null ? null : Buffer.from(end);
      const keys = IN_ORDER.filter((key) => {
        if (heldOf(key) === undefined || Buffer.compare(Buffer.from(key), bytes) < 0) return false;
        return last === null || Buffer.compare(Buffer.from(key), last) < 0;
      });
      return (isReversed ? keys.reverse() : keys)
        .slice(0, limit)
        .map((key) => [key, model.get(key)?.text]);
    };

    for (let step = 0; step < STEPS; step += 1) {
      const at = `step ${step}`;
      nowMs += upTo(STEP_MS_MAX);
      if (step % 500 === 499) {
        // Small writes share rows, so it takes a run of larger ones and a large memtable to make the log merge.
        settings = { ...settings, memtableBytes: 500_000, logBytes: 2_000_000 };
        store = store.restarted({ settings });
        for (let done = 0; done < 70; done += 1) await write(anyKey(), at.padEnd(3_000), at);
      }
      const chance = random();
      if (chance < 0.3)
        await write(anyKey(), `${step} ${"x".repeat(randomSize(random, settings))}`, at);
      else if (chance < 0.5) await write(anyKey(), null, at);
      else if (chance < 0.6) {
        const keys = new Set(Array.from({ length: upTo(20) }, anyKey));
        await Promise.all([...keys].map((key) => write(key, random() < 0.3 ? null : at, at)));
      } else if (chance < 0.62) {
        const { account, state } = store.lsm.internals;
        account.unload();
        if (account.unsortedBytes < state.unsortedBytes) reached.droppedMemtables += 1;
      } else if (chance < 0.63) {
        await store.runUntilIdle();
        if (store.lsm.internals.rows.snapshot.read() !== null) reached.wakesFromSnapshot += 1;
        restart();
      } else if (chance < 0.93) {
        const key = anyKey();
        expect(await store.get(key), at).toBe(heldOf(key)?.text ?? null);
      } else if (chance < 0.96) {
        const range = [anyKey(), random() < 0.5 ? null : anyKey(), 1 + upTo(60)] as const;
        const isReversed = random() < 0.5;
        expect(await store.list(...range, isReversed), at).toEqual(expected(...range, isReversed));
      } else if (chance < 0.99) void store.lsm.work().catch(() => {});
      else if (chance < 0.995) void store.lsm.flush().catch(() => {});
      else if (chance < 0.998) restart();
      else store.lsm.compactAll({ dropsDamage: random() < 0.2 });
      deepest = Math.max(deepest, store.lsm.internals.state.levels.length);
    }
    await store.lsm.flush();
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    expect(await store.list("", null, KEYS.length)).toEqual(expected("", null, KEYS.length));
    expect(deepest).toBeGreaterThan(3);
    for (const [what, count] of Object.entries(reached)) expect(count, what).toBeGreaterThan(2);
    const kept = store.lsm.tables().map(({ id }) => id);
    await store.lsm.removeOrphans();
    expect((await store.storage.list()).toSorted()).toEqual(kept.toSorted());
  });
});
