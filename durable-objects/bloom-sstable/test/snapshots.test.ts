import { assert, describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import type { After } from "../../../shared/kernel/time.ts";
import { DEFAULT_SIZES, type SizeSettings } from "../size-settings.ts";
import { SNAPSHOT_IDLE_MS } from "../snapshots.ts";
import { IsolateMemory, STORES_MEMORY_BYTES_MAX } from "../write/isolate-memory.ts";
import { TestStore } from "./store.ts";

const KIB = 1_024;
const SMALL: SizeSettings = {
  ...DEFAULT_SIZES,
  memtableBytes: 16 * KIB,
  logBytes: 64 * KIB,
  tableBytes: 16 * KIB,
  level1Bytes: 64 * KIB,
  reserveBytes: 256 * KIB,
  goneMax: 3,
};

type Model = Map<string, { readonly text: string; readonly untilMs: number }>;
type Change = readonly [key: string, text: string | null, ttlMs?: number | undefined];

/** A store with a manual clock, and a model of its contents. */
class Fixture {
  nowMs = 1_000_000;
  alarms = 0;
  store: TestStore;
  readonly sql = nodeSql();
  readonly ledger = new IsolateMemory();
  readonly model: Model = new Map();
  readonly timers = new Set<{ readonly atMs: number; readonly work: () => void }>();

  constructor() {
    const after: After = (ms, work) => {
      const timer = { atMs: this.nowMs + ms, work };
      this.timers.add(timer);
      return { cancel: () => this.timers.delete(timer) };
    };
    const onWork = () => {
      this.alarms += 1;
    };
    const { sql, ledger } = this;
    const clock = () => this.nowMs;
    this.store = new TestStore({ sql, ledger, after, onWork, clock, settings: SMALL });
  }

  get state() {
    return this.store.lsm.internals.state;
  }

  advance(ms: number): void {
    this.nowMs += ms;
    for (const timer of this.timers) {
      if (timer.atMs <= this.nowMs && this.timers.delete(timer)) timer.work();
    }
  }

  restart(): void {
    this.timers.clear();
    this.store = this.store.restarted();
  }

  limitTo(bytes: number): void {
    this.sql.all(`PRAGMA max_page_count = ${Math.ceil(bytes / (4 * KIB))}`);
  }

  async batch(...changes: readonly Change[]): Promise<string> {
    const operations = changes.map(([key, text, ttlMs]) => ({
      key,
      content: text === null ? null : { type: "", value: new TextEncoder().encode(text), ttlMs },
    }));
    const op = { id: crypto.randomUUID(), body: "", nonce: "" };
    const { kind } = await this.store.lsm.writeBatch({
      operations,
      op,
      expiresAtMs: this.nowMs + 1,
    });
    for (const [key, text, ttlMs = Infinity] of kind === "written" ? changes : []) {
      if (text === null) this.model.delete(key);
      else this.model.set(key, { text, untilMs: this.nowMs + ttlMs });
    }
    return kind;
  }

  /** Overwrites the same 100 keys with 400 KiB, and replaces every table. */
  async rewrite(letter: string): Promise<void> {
    for (let at = 0; at < 100; at += 1) {
      assert.equal(await this.batch([`key${at}`, letter.repeat(4 * KIB)]), "written");
      await this.store.runUntilIdle();
    }
    await this.store.lsm.flush();
    this.store.lsm.compactAll({ dropsDamage: false });
    await this.store.runUntilIdle();
  }

  async countUnusedTables(): Promise<number> {
    return (await this.store.storage.list()).length - this.store.lsm.tables().length;
  }
}

/** Pages through one snapshot, and throws if a page differs from the model as it was at the first page. */
class Listing {
  readonly #app: Fixture;
  #model: Model = new Map();
  #name = "new";
  #from = "";

  constructor(app: Fixture) {
    this.#app = app;
  }

  /** After `done`, another call retries the last page. */
  async next(entriesMax = 1): Promise<"more" | "done" | "lost"> {
    const { store, model, nowMs } = this.#app;
    if (this.#name === "new") this.#model = new Map(model);
    const range = { from: this.#from, end: null, entriesMax, bytesMax: Infinity };
    const page = await store.lsm.scanSnapshot(this.#name, range);
    if (page === null) return "lost";
    const { entries, after, snapshot = "" } = page;
    const expected = [...this.#model]
      .filter(([key, { untilMs }]) => key >= range.from && key <= (after ?? key) && untilMs > nowMs)
      .map(([key, { text }]) => `${key} ${text}`);
    const listed = entries.map(
      ({ key, content }) => `${key} ${new TextDecoder().decode(content?.value)}`,
    );
    assert.deepEqual(listed, expected.sort());
    this.#name = snapshot;
    if (after === null) return "done";
    this.#from = `${after}\0`;
    return "more";
  }
}

async function startListing(app: Fixture): Promise<Listing> {
  const listing = new Listing(app);
  assert.equal(await listing.next(), "more");
  return listing;
}

async function withThreeKeys(): Promise<Fixture> {
  const app = new Fixture();
  await app.batch(["a", "1"], ["b", "1"], ["c", "1"]);
  return app;
}

/** Runs random batches and background work under two listings at a time. Returns what happened. */
async function simulate(app: Fixture, seed: number, { restarts = false } = {}) {
  const random = seededRandom(seed);
  const below = (count: number) => Math.floor(random() * count);
  const events = new Set<string>();
  const listings = [new Listing(app), new Listing(app)];
  for (let step = 0; step < 500; step += 1) {
    const change = (part: string): Change => [
      `${below(100)}${part}`,
      below(5) === 0 ? null : `${step}`.padEnd(below(4 * KIB), "."),
      below(4) === 0 ? 1 + below(1_000) : undefined,
    ];
    events.add(await app.batch(change("a"), change("b"), change("c")));
    const at = below(2);
    if (app.state.frozen !== null) events.add("duringFlush");
    if (app.store.lsm.hasHeldTables) events.add("afterCompaction");
    if ([...app.model.values()].some(({ untilMs }) => untilMs <= app.nowMs))
      events.add("afterExpiry");
    const [result = ""] = await Promise.all([
      listings[at]?.next(1 + below(20)),
      below(3) === 0 && app.store.runUntilIdle(),
      below(10) === 0 && app.store.lsm.removeOrphans(),
    ]);
    events.add(result);
    if (result !== "more") listings[at] = new Listing(app);
    if (restarts && below(60) === 0) await app.store.lsm.work().then(() => app.restart());
    app.advance(10);
  }
  app.advance(SNAPSHOT_IDLE_MS);
  await app.store.runUntilIdle();
  await app.store.lsm.removeOrphans();
  return [...events];
}

describe.for([1, 2])("snapshots match a model (seed %i)", (seed) => {
  const REACHED = ["done", "duringFlush", "afterCompaction", "afterExpiry"];

  it("through flushes, compactions and expiry", async ({ expect }) => {
    const app = new Fixture();
    const events = await simulate(app, seed);
    expect(events).toEqual(expect.arrayContaining(REACHED));
    expect(events).not.toContain("lost");
    expect([await app.countUnusedTables(), app.timers.size]).toEqual([0, 0]);
  });

  it("or are lost, in a store that fills up and restarts", async ({ expect }) => {
    const app = new Fixture();
    app.limitTo(640 * KIB);
    const events = await simulate(app, seed, { restarts: true });
    expect(events).toEqual(expect.arrayContaining([...REACHED, "full", "lost"]));
    expect([await app.countUnusedTables(), app.timers.size]).toEqual([0, 0]);
  });
});

describe("a snapshot", () => {
  it("reopens after a restart, unless the store has changed", async ({ expect }) => {
    const app = await withThreeKeys();
    const listing = await startListing(app);
    await app.store.lsm.flush();
    app.restart();
    expect(await listing.next()).toBe("more");
    await app.batch(["c", "2"]);
    app.restart();
    expect(await listing.next()).toBe("lost");
  });

  it("writes no row, and leaves no timer, alarm or memory behind", async ({ expect }) => {
    const app = await withThreeKeys();
    const costs = () => [
      app.sql.all("SELECT total_changes()"),
      app.timers.size,
      app.alarms,
      app.ledger.bytes,
    ];
    const [before, bytes] = [costs(), app.ledger.bytes];
    expect(await new Listing(app).next(3)).toBe("done");
    expect(costs()).toEqual(before);
    await startListing(app);
    expect(app.ledger.bytes).toBe(bytes + app.state.memtableBytes);
    app.advance(SNAPSHOT_IDLE_MS);
    expect(costs()).toEqual(before);
  });

  it("waits for each page, and briefly for a retry of the last one", async ({ expect }) => {
    const app = await withThreeKeys();
    const listing = await startListing(app);
    await app.batch(["c", "2"]);
    const results = [];
    for (const pauseMs of [SNAPSHOT_IDLE_MS - 1, SNAPSHOT_IDLE_MS - 1, 2_000, 3_000]) {
      app.advance(pauseMs);
      results.push(await listing.next());
    }
    expect(results).toEqual(["more", "done", "done", "lost"]);
  });

  it("outlasts the faster of two listings that share it", async ({ expect }) => {
    const app = await withThreeKeys();
    const [slow, fast] = [await startListing(app), await startListing(app)];
    await app.batch(["c", "2"]);
    expect(await fast.next(3)).toBe("done");
    app.advance(SNAPSHOT_IDLE_MS - 1);
    expect(await slow.next(3)).toBe("done");
  });

  it("ends when two newer ones are open", async ({ expect }) => {
    const app = await withThreeKeys();
    const listings = [];
    for (const text of ["2", "3", "4"]) {
      listings.push(await startListing(app));
      await app.batch(["c", text]);
    }
    expect(await Promise.all(listings.map((one) => one.next(3)))).toEqual(["lost", "done", "done"]);
  });

  it("keeps only its own tables, until it is abandoned", async ({ expect }) => {
    const app = new Fixture();
    await app.rewrite("a");
    const { length } = app.store.lsm.tables();
    const listing = await startListing(app);
    for (const letter of "bc") await app.rewrite(letter);
    await app.store.lsm.removeOrphans();
    expect([await app.countUnusedTables(), await listing.next(50)]).toEqual([length, "more"]);
    app.alarms = 0;
    app.advance(SNAPSHOT_IDLE_MS);
    await app.store.runUntilIdle();
    expect([app.alarms, await app.countUnusedTables()]).toEqual([1, 0]);
  });

  it("gives up its space to a compaction", async ({ expect }) => {
    const app = new Fixture();
    app.limitTo(900 * KIB);
    await app.rewrite("a");
    const listing = await startListing(app);
    await app.batch(...[...app.model.keys()].map((key): Change => [`${key}-`, ""]));
    await app.store.lsm.flush();
    app.store.lsm.compactAll({ dropsDamage: false });
    await app.store.runUntilIdle();
    expect([await listing.next(), await app.countUnusedTables()]).toEqual(["lost", 0]);
  });

  it("gives up its space to concurrent writes, without failing or stalling one", async ({
    expect,
  }) => {
    const app = new Fixture();
    await app.rewrite("a");
    const listing = await startListing(app);
    await app.rewrite("b");
    // Other rows use up the space, so that no compaction notices first.
    const { capacityBytes = 0 } = app.store.lsm.internals.rows.metadata;
    app.limitTo(capacityBytes);
    const fillerBytes = capacityBytes - app.sql.sizeBytes() - SMALL.reserveBytes / 2;
    app.sql.run("CREATE TABLE filler AS SELECT zeroblob(?)", fillerBytes);
    expect(await listing.next()).toBe("more");
    const results = await Promise.all(["x", "y"].map((key) => app.batch([key, "1"])));
    expect([...results, await listing.next()]).toEqual(["written", "written", "lost"]);
  });

  it("gives up its memory to a write in another store", async ({ expect }) => {
    const app = await withThreeKeys();
    await app.batch(["d", "x".repeat(8 * KIB)]);
    const listing = await startListing(app);
    await app.batch(["c", "2"]);
    const other = new TestStore({ sql: nodeSql(), ledger: app.ledger, clock: () => app.nowMs });
    other.lsm.internals.account.add(STORES_MEMORY_BYTES_MAX - app.ledger.bytes);
    expect([(await other.put("a", "1")).kind, await listing.next()]).toEqual(["written", "lost"]);
    // One Durable Object must not cancel another's timer.
    expect(app.timers.size).toBe(1);
  });
});
