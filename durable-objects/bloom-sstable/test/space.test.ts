import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { isStorageFull } from "../../../shared/kernel/errors.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { DEFAULT_SIZES, type SizeSettings } from "../size-settings.ts";
import type { StoreWritten } from "../write-types.ts";
import { TestStore } from "./store.ts";

const KIB = 1_024;
const PAGE_BYTES = 4_096;
const HOUR_MS = 60 * 60_000;
const LARGE = "x".repeat(8 * KIB);

/** The real sizes, divided by 32. */
const SMALL: SizeSettings = {
  ...DEFAULT_SIZES,
  memtableBytes: 64 * KIB,
  logBytes: 256 * KIB,
  tableBytes: 64 * KIB,
  level1Bytes: 512 * KIB,
  reserveBytes: 512 * KIB,
};

/**
 * A store that does background work only after it has requested an alarm, and a caller that retries after the alarm.
 */
class Deployed {
  nowMs = 1_000_000;
  /** Number of writes between two alarms. More writes leave more tables in level 0. */
  writesPerAlarm = 1;
  readonly sql = nodeSql();
  store: TestStore;
  readonly #random = seededRandom(5);
  #isAlarmSet = false;
  #writes = 0;

  constructor(settings: SizeSettings = SMALL) {
    const onWork = () => {
      this.#isAlarmSet = true;
    };
    this.store = new TestStore({ sql: this.sql, settings, onWork, clock: () => this.nowMs });
  }

  get tableBytes(): number {
    return this.store.lsm.internals.state.tableBytes;
  }

  limitTo(bytes: number): void {
    this.sql.all(`PRAGMA max_page_count = ${bytes / PAGE_BYTES}`);
  }

  /** Waits for the running flush, and runs the alarm if one is set. */
  async settle(): Promise<void> {
    await this.store.lsm.removeOrphans();
    if (!this.#isAlarmSet) return;
    this.#isAlarmSet = false;
    await this.store.runUntilIdle();
  }

  put(key: string, text: string | null, ttlMs?: number): Promise<string> {
    return this.#send(() => this.store.write({ key, text, ttlMs }));
  }

  /** Deletes keys in one batch. With a `body`, its result is retained for a day. */
  deleteAll(keys: readonly string[], body = ""): Promise<string> {
    const operations = keys.map((key) => ({ key, content: null }));
    const op = { id: crypto.randomUUID(), body, nonce: "" };
    return this.#send(() =>
      this.store.lsm.writeBatch({ operations, op, expiresAtMs: this.nowMs + 1 }),
    );
  }

  /** Writes large values under random keys until it has `countMax` of them or the store is full. */
  async fill(countMax: number, ttlMs?: number): Promise<string[]> {
    const keys: string[] = [];
    while (keys.length < countMax) {
      const key = this.#random().toString(36).slice(2);
      if ((await this.put(key, LARGE, ttlMs)) !== "written") break;
      keys.push(key);
    }
    return keys;
  }

  async keys(): Promise<string[]> {
    return (await this.store.list("", null, 10_000)).map(([key]) => key);
  }

  async #send(write: () => Promise<StoreWritten>): Promise<string> {
    for (let attempts = 0; attempts < 5; attempts += 1) {
      const { kind } = await write();
      this.#writes += 1;
      const isRejected = kind === "stalled" || (kind === "full" && this.#isAlarmSet);
      if (isRejected || this.#writes % this.writesPerAlarm === 0) await this.settle();
      if (!isRejected) return kind;
      this.nowMs += 1_000;
    }
    return "stalled";
  }
}

describe("a store with plenty of room", () => {
  const WAYS: Record<string, (app: Deployed, keys: readonly string[]) => Promise<unknown>> = {
    async "deleted one by one"(app, keys) {
      for (const key of keys) await app.put(key, null);
    },
    "deleted in one batch": (app, keys) => app.deleteAll(keys),
    async "deleted with restarts in between"(app, keys) {
      for (const [at, key] of keys.entries()) {
        await app.put(key, null);
        if (at % 10 === 0) app.store = app.store.restarted();
      }
    },
    async "deleted in batches that each wake the store"(app, keys) {
      for (let at = 0; at < keys.length; at += 2) {
        app.store = app.store.restarted();
        await app.deleteAll(keys.slice(at, at + 2));
      }
    },
    async "overwritten with small ones"(app, keys) {
      for (const key of keys) await app.put(key, "1");
    },
  };

  it.for(Object.entries(WAYS))(
    "frees the space of values that were %s",
    async ([, remove], { expect }) => {
      const app = new Deployed();
      const keys = await app.fill(200);
      expect(app.store.lsm.internals.state.levels.length).toBeGreaterThan(2);
      expect(app.tableBytes).toBeGreaterThan(1_500 * KIB);
      await remove(app, keys);
      expect(app.tableBytes).toBeLessThan(3 * SMALL.tableBytes);
      expect([app.store.lsm.prepareWork(), app.store.lsm.nextExpiryMs]).toEqual([false, null]);
    },
  );

  it("frees the space of values that were overwritten with values of the same size", async ({
    expect,
  }) => {
    const app = new Deployed();
    const keys = await app.fill(70);
    const liveBytes = keys.length * LARGE.length;
    let mostBytes = 0;
    for (let at = 0; at < 4 * keys.length; at += 1) {
      await app.put(keys[(at * 33) % keys.length] ?? "", LARGE);
      mostBytes = Math.max(mostBytes, app.tableBytes);
    }
    expect(mostBytes).toBeGreaterThan(1.2 * liveBytes);
    expect(mostBytes).toBeLessThan(1.5 * liveBytes + SMALL.tableBytes);
  });

  it.for([
    ["one by one", (app: Deployed, key: string) => app.put(key, "1")],
    ["in batches", (app: Deployed, key: string) => app.deleteAll([key])],
    [
      "that each wake the store",
      async (app: Deployed, key: string) => {
        app.store = app.store.restarted();
        await app.put(key, "1");
      },
    ],
  ] as const)(
    "writes no table for small writes among large values, %s",
    async ([, write], { expect }) => {
      const app = new Deployed();
      const keys = await app.fill(200);
      await app.store.lsm.flush();
      await app.store.runUntilIdle();
      const tables = app.store.lsm.tables();
      // Too few to fill the memtable.
      for (const key of keys.slice(0, 180)) await write(app, `${key}:views`);
      expect(app.store.lsm.tables()).toEqual(tables);
    },
  );

  it("schedules an alarm to free the space of expired values, and then needs no further alarm", async ({
    expect,
  }) => {
    const app = new Deployed();
    await app.fill(200, HOUR_MS);
    expect(app.store.lsm.nextExpiryMs).toBe(app.nowMs + HOUR_MS);
    app.nowMs += HOUR_MS;
    await app.store.runUntilIdle();
    expect(app.tableBytes).toBeLessThan(SMALL.flushedMax * SMALL.tableBytes);
    expect(app.store.lsm.nextExpiryMs).toBeNull();
  });

  it("does not compact for a few deletes, for missing keys or for new small values", async ({
    expect,
  }) => {
    const app = new Deployed();
    const keys = await app.fill(200);
    const deepest = app.store.lsm.internals.state.levels.at(-1) ?? [];
    await app.deleteAll(keys.slice(0, 20));
    await app.deleteAll(keys.map((key) => `${key}-missing`));
    for (const key of keys.slice(0, 60)) await app.put(`${key}-new`, "1");
    const untouched = app.store.lsm.tables().filter((table) => deepest.includes(table));
    expect(untouched.length).toBeGreaterThan(deepest.length / 2);
  });
});

describe("a full store", () => {
  const LIMIT_BYTES = 2_560 * KIB;

  function limitedByPlan(): Deployed {
    const app = new Deployed();
    app.limitTo(LIMIT_BYTES);
    return app;
  }

  it.for([
    ["its own limit", () => new Deployed({ ...SMALL, storeBytes: 2_048 * KIB }), 1],
    ["the limit of its database", limitedByPlan, 1],
    ["that limit while compaction is far behind", limitedByPlan, 120],
  ] as const)(
    "at %s accepts writes again after deletes, and loses nothing",
    async ([, deploy, writesPerAlarm], { expect }) => {
      const app = deploy();
      app.writesPerAlarm = writesPerAlarm;
      const first = await app.fill(1_000);
      expect(await app.put("more", LARGE)).toBe("full");
      expect(first.length).toBeGreaterThan(180);

      // Too few deletes to trigger garbage collection unless the store is full.
      const [deleted, kept] = [first.slice(0, 30), first.slice(30)];
      for (const key of deleted) expect(await app.put(key, null)).toBe("deleted");
      app.store = app.store.restarted();
      const second = await app.fill(1_000);
      expect(second.length).toBeGreaterThan(10);
      expect(await app.put("more", LARGE)).toBe("full");
      expect(await app.keys()).toEqual([...kept, ...second].sort());

      expect(await app.deleteAll([...kept, ...second])).toBe("written");
      expect(await app.keys()).toEqual([]);
      expect((await app.fill(150)).length).toBe(150);
    },
  );

  it("writes no row for a write that it rejects", async ({ expect }) => {
    const app = limitedByPlan();
    await app.fill(1_000);
    const changes = () => app.sql.all("SELECT total_changes()");
    const before = changes();
    for (let at = 0; at < 10; at += 1) expect(await app.put("more", LARGE)).toBe("full");
    expect(changes()).toEqual(before);
  });

  it("accepts writes again a minute after its plan is upgraded", async ({ expect }) => {
    const app = limitedByPlan();
    await app.fill(1_000);
    app.limitTo(10 * LIMIT_BYTES);
    expect(await app.put("more", LARGE)).toBe("full");
    app.nowMs += 60_000;
    expect(await app.put("more", LARGE)).toBe("written");
  });

  it("accepts writes again when the batch results that filled it have expired", async ({
    expect,
  }) => {
    const app = new Deployed();
    app.limitTo(1_024 * KIB);
    while (app.sql.sizeBytes() < 600 * KIB) await app.deleteAll(["a"], "b");
    expect(await app.put("more", "1")).toBe("full");
    app.nowMs += 25 * HOUR_MS;
    // One step frees too little for this value, and the write takes no more steps than it needs.
    expect((await app.store.put("more", LARGE.repeat(6))).kind).toBe("written");
    expect(app.sql.all("SELECT 1 FROM batches").length).toBeGreaterThan(0);
  });

  it("whose database has no room at all reports that, and serves reads", async ({ expect }) => {
    const app = new Deployed();
    const keys = await app.fill(100);
    // Earlier versions kept no reserve, and could leave a database in this state.
    app.store.lsm.internals.rows.updateMetadata({ capacityBytes: 0 });
    app.limitTo(PAGE_BYTES);
    const fillUp = () => {
      for (;;) app.sql.run("INSERT INTO filler VALUES (zeroblob(1000))");
    };
    app.sql.run("CREATE TABLE filler (bytes)");
    await expect(async () => fillUp()).rejects.toSatisfy(isStorageFull);
    app.store = app.store.restarted();
    expect(await app.put("more", LARGE)).toBe("full");
    expect(await app.keys()).toEqual(keys.sort());
  });
});
