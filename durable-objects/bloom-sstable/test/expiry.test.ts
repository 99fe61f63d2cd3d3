import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { DEFAULT_SIZES, type SizeSettings } from "../size-settings.ts";
import { TestStore } from "./store.ts";

const START_MS = 1_000_000;
const HOUR_MS = 60 * 60_000;

/** A store with a manual clock. `called` counts how often the store requested background work. */
function stopped(settings: SizeSettings = DEFAULT_SIZES) {
  const time = { nowMs: START_MS, called: 0 };
  const onWork = () => {
    time.called += 1;
  };
  const store = new TestStore({ sql: nodeSql(), settings, onWork, clock: () => time.nowMs });
  return { time, store };
}

/** The result of each kind of read and condition for a key. */
async function seen(store: TestStore, key: string) {
  const { lsm } = store;
  const exists = await store.write({
    key,
    text: null,
    condition: { kind: "version", version: "1" },
  });
  return {
    get: await store.get(key),
    list: (await store.list("", null, 10)).map(([name]) => name),
    reversed: (await store.list("", null, 10, true)).map(([name]) => name),
    many: (await lsm.getMany([key], 1_000)).map((one) => one !== null),
    condition: exists.kind === "refused" && exists.version !== null,
  };
}

const THERE = { get: "brief", list: ["a"], reversed: ["a"], many: [true], condition: true };
const GONE = { get: null, list: [], reversed: [], many: [false], condition: false };

describe("a value that expires", () => {
  it("is absent for every read and condition after its expiry, and no older value reappears", async ({
    expect,
  }) => {
    const { time, store } = stopped();
    const again = () => store.restarted();
    const inTables = async () => {
      const next = again();
      await next.lsm.flush();
      return next;
    };
    const merged = async () => {
      const next = await inTables();
      next.lsm.compactAll({ dropsDamage: false });
      await next.runUntilIdle();
      return next;
    };
    // The first version must not be "1", which `seen` uses in its condition.
    await store.put("b", null);
    for (const settled of [async () => again(), inTables, merged]) {
      await (await settled()).put("a", "old");
      await (await inTables()).write({ key: "a", text: "brief", ttlMs: 1_000 });
      time.nowMs += 999;
      expect(await seen(await settled(), "a")).toEqual(THERE);
      time.nowMs += 1;
      expect(await seen(await settled(), "a")).toEqual(GONE);
      expect(await seen(await merged(), "a")).toEqual(GONE);
    }
  });

  it("has the TTL of its latest write", async ({ expect }) => {
    const { time, store } = stopped();
    await store.write({ key: "a", text: "1", ttlMs: 1_000 });
    await store.write({ key: "a", text: "2", ttlMs: 3_000 });
    await store.write({ key: "b", text: "1", ttlMs: 1_000 });
    await store.put("b", "2");
    time.nowMs += 2_000;
    expect([await store.get("a"), await store.get("b")]).toEqual(["2", "2"]);
    time.nowMs += HOUR_MS;
    expect([await store.get("a"), await store.get("b")]).toEqual([null, "2"]);
    const created = await store.write({ key: "a", text: "3", condition: { kind: "absent" } });
    expect(created).toMatchObject({ kind: "written", isCreated: true });
  });

  it.for<[string, (store: TestStore) => unknown]>([
    ["a table", ({ lsm }) => lsm.flush()],
    ["a memtable that is being flushed", ({ lsm }) => lsm.internals.state.freeze()],
  ])("hides the values of %s in a short list, too", async ([, settle], { expect }) => {
    const { time, store } = stopped();
    const keys = Array.from({ length: 30 }, (_, at) => `key-${10 + at}`);
    for (const key of keys) await store.put(key, "old");
    await settle(store);
    for (const [at, key] of keys.entries()) {
      await store.write({ key, text: "new", ttlMs: at < 20 ? 1_000 : HOUR_MS });
    }
    time.nowMs += 1_000;
    const expected = keys.slice(20, 25).map((key) => [key, "new"]);
    expect(await store.list("", null, 5)).toEqual(expected);
  });

  it("stays expired once reported, even if the clock goes back at a restart", async ({
    expect,
  }) => {
    const random = seededRandom(3);
    const upTo = (most: number) => Math.floor(random() * most);
    const small = { ...DEFAULT_SIZES, memtableBytes: 2_000, tableBytes: 1_000, flushedMax: 2 };
    const { time, store: first } = stopped(small);
    let store = first;
    const gone = new Set<string>();
    const keyOf = (at: number) => `k${at}`;
    for (let step = 0; step < 500; step += 1) {
      time.nowMs += upTo(40);
      const key = keyOf(step);
      await store.write({ key, text: "x", ttlMs: 1 + upTo(200) });
      const requested = keyOf(Math.max(0, step - upTo(40)));
      const way = upTo(3);
      if (way === 0 && (await store.get(requested)) === null) gone.add(requested);
      if (way === 1) {
        const [one] = await store.lsm.getMany([requested], 1_000);
        if (one === null) gone.add(requested);
      }
      if (way === 2) {
        const listed = new Set((await store.list("", null, 10_000)).map(([name]) => name));
        for (let at = 0; at <= step; at += 1) if (!listed.has(keyOf(at))) gone.add(keyOf(at));
      }
      if (random() < 0.1) {
        time.nowMs -= upTo(100);
        store = store.restarted();
        const back = (await store.list("", null, 10_000)).filter(([name]) => gone.has(name));
        expect(back, `step ${step}`).toEqual([]);
      }
      if (random() < 0.1) await store.runUntilIdle();
    }
    expect(gone.size).toBeGreaterThan(400);
  });

  it("costs one extra row for the first read that reports its expiry", async ({ expect }) => {
    const { time, store } = stopped();
    const rows = async (work: () => Promise<unknown>) => {
      const count = () =>
        store.sql.all<{ rows: number }>("SELECT total_changes() AS rows")[0]?.rows ?? 0;
      const before = count();
      await work();
      return count() - before;
    };
    const put = (key: string) => () => store.write({ key, text: "1", ttlMs: 1_000 });
    expect([await rows(put("a")), await rows(put("b"))]).toEqual([1, 1]);
    expect(await rows(() => store.get("a"))).toBe(0);
    time.nowMs += 1_000;
    expect(await rows(() => store.list("", null, 10))).toBe(1);
    expect(await rows(() => store.get("a"))).toBe(0);
    expect(await rows(put("a"))).toBe(1);
  });

  it("drops its fencing tokens a day after its expiry", async ({ expect }) => {
    const { time, store } = stopped();
    const put = (number: number) => {
      const condition = { kind: "none", fence: { lock: "jobs/a", number } } as const;
      return store.write({ key: "a", text: "1", ttlMs: HOUR_MS, condition });
    };
    await put(9);
    time.nowMs += 24 * HOUR_MS;
    await store.put("b", "1");
    expect((await put(8)).kind).toBe("stale_fence");
    time.nowMs += 2 * HOUR_MS;
    await store.put("b", "2");
    expect(store.sql.all("SELECT name FROM fences")).toEqual([]);
  });
});

describe("the space of expired values", () => {
  const SMALL: SizeSettings = {
    ...DEFAULT_SIZES,
    memtableBytes: 50_000,
    tableBytes: 50_000,
    storeBytes: 400_000,
  };
  const text = "x".repeat(1_000);

  /** Writes keys that start with a timestamp, like logs and events, so that no later write overlaps an older table. */
  async function filledUp(ttlOf: (at: number) => number | undefined) {
    const { time, store } = stopped(SMALL);
    let at = 0;
    const put = () => {
      at += 1;
      return store.write({ key: `${1_000_000 + at}`, text, ttlMs: ttlOf(at) });
    };
    while ((await put()).kind !== "full") {
      if (at % 50 === 0) await store.runUntilIdle();
    }
    await store.runUntilIdle();
    return { time, store, put };
  }

  it("is reclaimed automatically in a full store, even without further writes", async ({
    expect,
  }) => {
    const { time, store, put } = await filledUp(() => HOUR_MS);
    expect((await put()).kind).toBe("full");
    time.nowMs += HOUR_MS;
    const { called } = time;
    expect([(await put()).kind, time.called]).toEqual(["stalled", called + 1]);
    await store.runUntilIdle();
    expect((await put()).kind).toBe("written");
    expect(store.lsm.internals.state.tableBytes).toBeLessThan(200_000);
  });

  it("is reclaimed by a full compaction, however few values have expired", async ({ expect }) => {
    const { time, store } = await filledUp((at) => (at % 10 === 0 ? HOUR_MS : undefined));
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    const before = store.lsm.internals.state.tableBytes;
    time.nowMs += HOUR_MS;
    await store.runUntilIdle();
    expect(store.lsm.internals.state.tableBytes).toBe(before);
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    expect(store.lsm.internals.state.tableBytes / before).toBeCloseTo(0.9, 1);
    expect(store.lsm.prepareWork()).toBe(false);
  });
});
