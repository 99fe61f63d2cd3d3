/** Pins the rows that each Durable Object reads and writes when it wakes. The sorted store has its own tests. */
import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, it } from "vitest";
import {
  LimitCounter,
  LockServer,
  MetricsHub,
  QuorumKeeper,
  RingCoordinator,
  ShardDirectory,
  StreamMonitor,
} from "./index.ts";

const HOUR_MS = 3_600_000;
const POLL_OPTIONS = { timeout: 50_000, interval: 10 };

interface Harness<Instance> {
  /** Starts a new instance on the storage, makes the calls, and returns their SQL rows. An alarm is a written row. */
  wake(calls: (object: Instance) => Promise<unknown>): Promise<{ read: number; written: number }>;
  /** Inserts rows whose columns are expressions of their number, `i`. */
  fill(table: string, count: number, columns: string): void;
  tables(): unknown[];
  /** The times of the alarms of the last wake. They never fire. */
  readonly alarms: number[];
}

function withObject<Instance>(
  ObjectClass: new (state: DurableObjectState, bindings: never) => Instance,
  scenario: (harness: Harness<Instance>) => Promise<void>,
): Promise<void> {
  const bindings = { ...env, INSTANCE: `wake-${crypto.randomUUID().slice(0, 8)}` };
  // This object only lends its storage, which it leaves empty.
  return runInDurableObject(env.STREAM_MONITOR.getByName(bindings.INSTANCE), (_, state) => {
    const { sql } = state.storage;
    const exec = sql.exec.bind(sql);
    const rows = { read: 0, written: 0 };
    const alarms: number[] = [];
    Object.assign(state.storage, { setAlarm: async (atMs: number) => void alarms.push(atMs) });
    Object.assign(sql, {
      exec(...query: Parameters<typeof exec>) {
        const cursor = exec(...query);
        const result = cursor.toArray();
        rows.read += cursor.rowsRead;
        rows.written += cursor.rowsWritten;
        return { toArray: () => result };
      },
    });
    return scenario({
      async wake(calls) {
        [rows.read, rows.written, alarms.length] = [0, 0, 0];
        await calls(new ObjectClass(state, bindings as never));
        return { read: rows.read, written: rows.written + alarms.length };
      },
      fill(table, count, columns) {
        const numbers =
          "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)";
        exec(`${numbers} INSERT INTO ${table} SELECT ${columns} FROM n`, count);
      },
      tables: () =>
        exec(
          "SELECT name FROM sqlite_master WHERE name GLOB '[a-z]*' AND type = 'table'",
        ).toArray(),
      alarms,
    });
  });
}

describe("a LockServer", () => {
  const ref = { instance: "wake", tenant: "test", space: crypto.randomUUID() };
  const request = { owner: "ann", ttlMs: 60_000, waitMs: 0, waitedMs: 0, maxHoldMs: 60_000 };
  const lockAndUnlock = (lock: string) => async (server: LockServer) => {
    const call = crypto.randomUUID();
    const params = { ...request, lock, call, request: call, isRemembered: true };
    const result = await server.acquire(ref, params);
    if (result.kind !== "granted") throw new Error(result.kind);
    await server.release(ref, lock, result.lease, call);
  };

  it("lists the locks with a prefix without reading those before it", async ({ expect }) => {
    await withObject(LockServer, async ({ wake, fill }) => {
      await wake(lockAndUnlock("first"));
      fill("leases", 5_000, "'order-' || i, 1, '{}'");
      await wake(lockAndUnlock("second"));
      const page = { prefix: "user-", after: "", limit: 10 };
      expect((await wake((server) => server.held(ref, page))).read).toBeLessThan(20);
    });
  });

  it("does not count its leases, requests and resources", async ({ expect }) => {
    await withObject(LockServer, async ({ wake, fill }) => {
      await wake(lockAndUnlock("first"));
      fill("leases", 5_000, "'order-' || i, 1, '{}'");
      fill("requests", 5_000, "'order-' || i, 'ann', i, 1");
      fill("resources", 5_000, "'order-' || i, 1");
      // The rows are as an earlier version leaves them, so they are counted once.
      expect((await wake(lockAndUnlock("second"))).read).toBeGreaterThan(10_000);
      await wake((server) => server.check("first", 1));
      expect({
        state: await wake((server) => server.inspect(ref, "first")),
        newLock: await wake(lockAndUnlock("third")),
        knownLock: await wake(lockAndUnlock("third")),
        newResource: await wake((server) => server.check("second", 1)),
      }).toEqual({
        state: { read: 6, written: 0 },
        newLock: { read: 8, written: 4 },
        // It also deletes five old requests.
        knownLock: { read: 18, written: 10 },
        newResource: { read: 5, written: 2 },
      });
    });
  });

  it("stores nothing until a lock is acquired", async ({ expect }) => {
    await withObject(LockServer, async ({ wake, tables }) => {
      const page = { prefix: "", after: "", limit: 10 };
      const { written } = await wake(async (server) => {
        expect(await server.inspect(ref, "a")).toMatchObject({ state: "free" });
        expect(await server.held(ref, page)).toEqual({ locks: [], cursor: null });
        expect(await server.release(ref, "a", "lease", "op")).toBe("not_held");
        expect(await server.heartbeat(ref, "a", "lease", null)).toMatchObject({ kind: "not_held" });
        await Promise.all([server.edges(ref), server.forced(0, 10), server.spaces(page)]);
      });
      expect([written, tables()]).toEqual([0, []]);
      await wake(lockAndUnlock("a"));
      expect(tables()).toContainEqual({ name: "leases" });
    });
  });
});

describe("a LimitCounter", () => {
  const check = (counter: LimitCounter) => {
    const window = { counter: "hour", limit: 1e6, windowMs: HOUR_MS, nowMs: Date.now() };
    return counter.perform("fixedWindow", { ...window, key: "ann", cost: 1 });
  };

  it("reads one key, and sweeps many keys only daily unless it is busy", async ({ expect }) => {
    await withObject(LimitCounter, async ({ wake, fill, alarms }) => {
      const hours = () => alarms.map((atMs) => Math.round((atMs - Date.now()) / HOUR_MS));
      await wake(check);
      expect(hours()).toEqual([1]);
      fill("counts", 5_000, `'key ' || i, printf('%200s', '[]'), ${Date.now() + 700 * HOUR_MS}`);
      expect(await wake(check)).toEqual({ read: 1, written: 2 });
      expect(hours()).toEqual([24]);
      await wake(async (counter) => {
        for (let count = 0; count < 5_000; count += 1) await check(counter);
      });
      expect(hours()).toEqual([24, 1]);
    });
  });
});

it("a StreamMonitor stores nothing for waiting polls, and one row for a topic", async ({
  expect,
}) => {
  await withObject(StreamMonitor, async ({ wake, tables }) => {
    const wait = async (monitor: StreamMonitor) => {
      await monitor.register("group", "waiter");
      await monitor.appended();
      await monitor.done("group", "waiter", false);
    };
    expect([(await wake(wait)).written, tables()]).toEqual([0, []]);
    const watch = (monitor: StreamMonitor) =>
      monitor.watch({ instance: "i", tenant: "t", topic: "a" });
    await wake(watch);
    expect({ wait: await wake(wait), watch: await wake(watch) }).toEqual({
      wait: { read: 1, written: 0 },
      watch: { read: 2, written: 1 },
    });
  });
});

it("the MetricsHub keeps the counts of all isolates in one row", async ({ expect }) => {
  await withObject(MetricsHub, async ({ wake }) => {
    const batch = (source: number) => {
      return { source: `${source}`, sequence: 1, delta: { [`a.${source}`]: { requests: 1 } } };
    };
    await wake(async (hub) => {
      for (let source = 1; source <= 2_000; source += 1) {
        await hub.add({ ...batch(source), canWait: source < 2_000 });
      }
    });
    expect(await wake((hub) => hub.add(batch(0)))).toEqual({ read: 4, written: 1 });
  });
});

const DONE_OPERATION = `NULL, i, '{"state":"done"}'`;

it("the RingCoordinator reads its partitions, but not its history", async ({ expect }) => {
  await withObject(RingCoordinator, async ({ wake, fill }) => {
    await wake(async (coordinator) => {
      const runRound = () => coordinator.alarm().then(() => coordinator.map());
      await expect.poll(async () => (await runRound()).texts.length, POLL_OPTIONS).toBe(256);
    });
    fill("events", 5_000, "NULL, i, 'elected', NULL, NULL, i, ''");
    fill("operations", 100, DONE_OPERATION);
    const { read, written } = await wake((coordinator) => coordinator.map());
    expect(read).toBeLessThan(256 + 10);
    // It sets an alarm if a node was too slow to finish the last round.
    expect(written).toBeLessThanOrEqual(2);
  });
});

it("the QuorumKeeper reads its state, but not its history", async ({ expect }) => {
  await withObject(QuorumKeeper, async ({ wake, fill }) => {
    await wake((keeper) => keeper.alarm());
    fill("operations", 100, DONE_OPERATION);
    expect(await wake((keeper) => keeper.attend(HOUR_MS))).toEqual({ read: 1, written: 1 });
  });
});

it("the ShardDirectory reads neither a row for each slot nor its history", async ({ expect }) => {
  await withObject(ShardDirectory, async ({ wake, fill }) => {
    const maps: unknown[] = [];
    const readMap = async (directory: ShardDirectory) => maps.push(await directory.map());
    await wake(readMap);
    fill("migrations", 100, "i, 'done', 'a', 'join', 1, 1, 1, 1");
    expect(await wake(readMap)).toEqual({ read: 9, written: 0 });
    expect(maps).toEqual([expect.objectContaining({ kind: "map" }), maps[0]]);
  });
});
