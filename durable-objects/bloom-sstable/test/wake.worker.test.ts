import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, it, vi } from "vitest";
import { LOG_ROWS_MAX } from "../rows/log-merge.ts";
import { objectSql } from "../rows/sql.ts";
import { DEFAULT_SIZES, type SizeSettings } from "../size-settings.ts";
import { SstableStore } from "../sstable-store.ts";
import { fullRow } from "./filled-store.ts";
import { TestStore } from "./store.ts";

/** The real sizes, divided by 128: 880 KB of values make as many tables as 110 MB do. */
const SMALL: SizeSettings = {
  ...DEFAULT_SIZES,
  memtableBytes: 16 * 1_024,
  tableBytes: 16 * 1_024,
  level1Bytes: 128 * 1_024,
};
const HOUR_MS = 60 * 60_000;

function inObject(use: (state: DurableObjectState) => Promise<void>): Promise<void> {
  const stub = env.SSTABLE_STORE.getByName(`wake ${crypto.randomUUID()}`);
  return runInDurableObject(stub, (_, state) => use(state));
}

/** Starts a new instance of the object for one call, and counts what Cloudflare bills for it. */
async function wake<Result>(
  state: DurableObjectState,
  call: (object: SstableStore) => Promise<Result>,
) {
  const [exec, setAlarm] = [
    vi.spyOn(state.storage.sql, "exec"),
    vi.spyOn(state.storage, "setAlarm"),
  ];
  try {
    const result = await call(new SstableStore(state, env));
    const total = (count: "rowsRead" | "rowsWritten") =>
      exec.mock.results.reduce((sum, { value }) => sum + value[count], 0);
    const written = total("rowsWritten") + setAlarm.mock.calls.length;
    return { result, read: total("rowsRead"), written };
  } finally {
    exec.mockRestore();
    setAlarm.mockRestore();
  }
}

const times = (count: number) => Array.from({ length: count }, (_, at) => at);

async function fillTables(store: TestStore): Promise<void> {
  for (const at of times(220)) {
    await store.put(`key-${(at * 79) % 220}`, "x".repeat(4_000));
    if (at % 4 === 3) await store.runUntilIdle();
  }
}

/** Each history ends an hour before the wake. */
const HISTORIES: Record<string, (store: TestStore) => Promise<unknown>> = {
  async "overwrites of a few keys"(store) {
    for (const at of times(300)) await store.put(`key-${at % 5}`, `${at}`);
  },
  async deletes(store) {
    for (const at of times(300)) await store.put(`key-${at >> 1}`, at % 2 === 0 ? "1" : null);
  },
  async "values that have expired"(store) {
    for (const at of times(300)) await store.write({ key: `code-${at}`, text: "1", ttlMs: 1_000 });
  },
  async "rejected writes"(store) {
    const condition = { kind: "exists" } as const;
    for (const at of times(300)) await store.write({ key: `key-${at}`, text: "1", condition });
  },
  async "batches whose results are retained"(store) {
    for (const at of times(300)) {
      const op = { id: `batch-${at}`, body: "body", nonce: "" };
      const operations = [{ key: `key-${at}`, content: null }];
      await store.lsm.writeBatch({ operations, op, expiresAtMs: Date.now() });
    }
  },
  async "many tables, and then a large value"(store) {
    await store.put("key-7", "x".repeat(1_000_000));
    await store.lsm.flush();
    await store.runUntilIdle();
  },
};

describe("waking a store with many tables and a long history", () => {
  it.for(Object.entries(HISTORIES))(
    "reads at most 70 rows after %s",
    { timeout: 120_000 },
    ([, write], { expect }) =>
      inObject(async (state) => {
        const writtenAtMs = Date.now() - HOUR_MS;
        const clock = () => writtenAtMs;
        const filled = new TestStore({ sql: objectSql(state.storage), settings: SMALL, clock });
        await fillTables(filled);
        await filled.runUntilIdle();
        expect(filled.lsm.tables().length).toBeGreaterThan(50);
        const store = filled.restarted({ settings: DEFAULT_SIZES });
        await write(store);
        // The worst moment for a wake is just before log rows are merged.
        while (store.lsm.internals.rows.logRows() < LOG_ROWS_MAX - 1)
          await store.put("last", fullRow("1"));

        const get = await wake(state, (object) => object.get("key-7"));
        const query = { prefix: "key-", start: "key-8", end: "key-82", limit: 3 };
        const list = await wake(state, (object) => object.scan(query));
        expect([get.result.kind, list.result.kind]).toEqual(["answered", "answered"]);
        expect([get.written, list.written]).toEqual([0, 0]);
        const increment = (id: string) =>
          wake(state, (object) =>
            object.applyIncrement({
              key: "views",
              by: 1,
              op: { id, body: "", nonce: id },
              condition: { kind: "none" },
              expiresAtMs: Date.now() + 60_000,
            }),
          );
        // The first write also merges log rows, and deletes the results that have expired.
        await increment("first");
        const second = await increment("second");
        expect(second).toMatchObject({ result: { answer: { version: "2" } }, written: 1 });
        // The log, the metadata, the snapshot, and the indexes and blocks that the call needs.
        expect(Math.max(get.read, list.read, second.read)).toBeLessThanOrEqual(70);
      }),
  );
});

describe("waking a store with timers", () => {
  it("reads one more row for each topic, however many timers it has", ({ expect }) =>
    inObject(async (state) => {
      const store = new TestStore({ sql: objectSql(state.storage) });
      const owner = { instance: "test", tenant: "main", store: "holds" };
      await state.storage.setAlarm(Date.now() + HOUR_MS);
      const readAfter = async (prefix: string, count: number, topics: readonly string[]) => {
        const operations = times(count).map((at) => {
          const topic = topics[at % topics.length];
          const timer = topic ? { topic, atMs: Date.now() + HOUR_MS + at, owner } : undefined;
          return { key: prefix + at, content: { type: "", value: new Uint8Array(), timer } };
        });
        const op = { id: prefix, body: "", nonce: "" };
        await store.lsm.writeBatch({ operations, op, expiresAtMs: Date.now() + HOUR_MS });
        const { read, written } = await wake(state, (object) => object.get(`${prefix}0`));
        expect(written).toBe(0);
        // The log has its own bound.
        return read - store.lsm.internals.rows.logRows();
      };
      const withoutTimers = await readAfter("a", 1, []);
      const withFew = await readAfter("b", 3, ["x", "y", "z"]);
      expect(withFew - withoutTimers).toBeLessThanOrEqual(4);
      expect(await readAfter("c", 3_000, ["x", "y", "z"])).toBe(withFew);
    }));

  it("fails the export of an older Worker, which would leave them out", ({ expect }) =>
    inObject(async (state) => {
      const store = new TestStore({ sql: objectSql(state.storage) });
      const owner = { instance: "test", tenant: "main", store: "holds" };
      const timer = { topic: "due", atMs: Date.now() + HOUR_MS, owner };
      await store.put("a", "1");
      await store.write({ key: "b", text: "1", timer });
      const object = new SstableStore(state, env);
      const keys = async (query: object) => {
        const reply = await object.scan({ prefix: "", start: "", end: null, limit: 9, ...query });
        return reply.kind === "answered" && (reply.answer?.items.map(({ key }) => key) ?? null);
      };
      expect(await keys({ snapshot: "new" })).toBeNull();
      expect(await keys({ snapshot: "new", prefix: "a" })).toEqual(["a"]);
      expect(await keys({ snapshot: "new", knowsTimers: true })).toEqual(["a", "b"]);
      expect(await keys({})).toEqual(["a", "b"]);
    }));
});

describe("a store that was never written", () => {
  it("is created by its first write, and by no other call", ({ expect }) =>
    inObject(async (state) => {
      const calls = await wake(state, async (object) => [
        await object.get("a"),
        await object.mget(["a"]),
        await object.scan({ prefix: "", start: "", end: null, limit: 1 }),
        await object.stats(),
        await object.verify(""),
        await object.flush(),
        await object.compact({ dropsDamage: true }),
      ]);
      expect(calls.result.map(({ kind }) => kind)).toEqual(Array(7).fill("answered"));
      expect(calls.written).toBe(0);
      expect(state.storage.sql.exec("SELECT name FROM sqlite_master").toArray()).toEqual([]);

      await wake(state, async (object) => {
        await object.get("a");
        await object.write({
          key: "a",
          content: { type: "text/plain", value: new Uint8Array([1]) },
          op: { id: "a", body: "", nonce: "a" },
          condition: { kind: "none" },
          expiresAtMs: Date.now() + 60_000,
        });
      });
      const { result } = await wake(state, (object) => object.get("a"));
      expect(result).toMatchObject({ answer: { value: new Uint8Array([1]) } });
    }));
});
