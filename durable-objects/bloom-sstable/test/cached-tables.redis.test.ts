import { beforeEach, it, onTestFinished, vi } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { storeTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { upstashDatabase } from "../../../shared/redis/upstash.ts";
import { cachedTables } from "../storage/cached-tables.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import { ByteWriter } from "../table/byte-writer.ts";
import { withChecksum } from "../table/checksum.ts";
import { TestStore } from "./store.ts";

const redis = useDirectRedis();

let run = 0;
beforeEach(() => {
  run += 1;
});

function opened(port: RedisPort) {
  const sql = nodeSql();
  const own = sqliteTables(sql);
  let reads = 0;
  const tables: TableStorage = {
    ...own,
    read(table, at, sizeBytes) {
      reads += 1;
      return own.read(table, at, sizeBytes);
    },
  };
  const counts = { hits: 0, misses: 0 };
  const cacheKey = (table: string, part: string) =>
    `parts:${run}:${Date.now() >> 30}:${table}:${part}`;
  const cached = cachedTables({ tables, redis: () => port, cacheKey, counts });
  /** Flips a byte of the only table. A second call flips it back. */
  const damage = (at: number) => {
    const [part] = sql.all<{ bytes: Uint8Array<ArrayBuffer> }>("SELECT bytes FROM table_chunks");
    const bytes = part?.bytes.with(at, (part.bytes[at] ?? 0) ^ 1) ?? new Uint8Array();
    sql.run("UPDATE table_chunks SET bytes = ?", bytes);
  };
  return { cached, counts, cacheKey, damage, reads: () => reads };
}

const part = (text: string) => {
  const writer = new ByteWriter();
  writer.text(text);
  return withChecksum(writer);
};

/** The cache is filled after the read has returned. */
const untilKept = async (key: string) => {
  while ((await redis.command(["EXISTS", key])) === 0);
};

it("parts are read once from the tables, and then from Redis, with a TTL", async ({ expect }) => {
  const { cached, counts, cacheKey, reads } = opened(redis);
  const bytes = part("a block");
  await cached.write("t", bytes);
  const key = cacheKey("t", `0-${bytes.length}`);
  await redis.command(["DEL", key]);
  expect(await cached.read("t", 0, bytes.length)).toEqual(bytes);
  await untilKept(key);
  expect(await cached.read("t", 0, bytes.length)).toEqual(bytes);
  expect([reads(), counts]).toEqual([1, { hits: 1, misses: 1 }]);
  expect(await redis.command(["PTTL", key])).toBeGreaterThan(0);
});

it("parts that are damaged in Redis are read from the tables", async ({ expect }) => {
  const { cached, cacheKey } = opened(redis);
  const bytes = part("a block");
  await cached.write("t", bytes);
  for (const wrong of ["", "no base64!", "YWJjZGVmZ2hpag=="]) {
    await redis.command(["SET", cacheKey("t", `0-${bytes.length}`), wrong]);
    expect(await cached.read("t", 0, bytes.length)).toEqual(bytes);
  }
});

it("damaged parts of tables, and large spans, are not cached", async ({ expect }) => {
  const { cached, cacheKey, reads } = opened(redis);
  await cached.write("t", new Uint8Array(100_000));
  for (const size of [100, 90_000]) {
    for (let turn = 0; turn < 2; turn += 1) await cached.read("t", 0, size);
    expect(await redis.command(["EXISTS", cacheKey("t", `0-${size}`)])).toBe(0);
  }
  expect(reads()).toBe(4);
});

it("verify reads the tables themselves, not the cache", async ({ expect }) => {
  const { cached, damage, cacheKey } = opened(redis);
  const store = new TestStore({ sql: nodeSql(), storage: cached });
  await store.put("a", "1");
  await store.lsm.flush();
  expect(await store.get("a")).toBe("1");
  const [table] = store.lsm.tables();
  if (table === undefined) throw new Error("there is a table");
  const index = await store.lsm.internals.state.reader.index(table);
  await untilKept(cacheKey(table.id, `0-${index.offset(1)}`));
  expect((await store.verify()).corrupt).toEqual([]);
  for (const at of [2, table.indexAt - 2, table.indexAt + 2]) {
    damage(at);
    expect((await store.verify()).corrupt, `byte ${at}`).toHaveLength(1);
    damage(at);
  }
});

it("a read waits at most 50 ms for Redis, however distant it is", async ({ expect }) => {
  vi.useFakeTimers();
  const hanging = vi.spyOn(globalThis, "fetch").mockReturnValue(new Promise(() => {}));
  onTestFinished(() => {
    hanging.mockRestore();
    vi.useRealTimers();
  });
  const clock = () => Date.now();
  const database = upstashDatabase({ url: "http://127.0.0.1", token: "t" }, clock);
  const deadline = deadlineAfter(clock, 1_000);
  const { cached } = opened(database.port({ traffic: storeTraffic(clock), deadline }));
  const bytes = part("a block");
  await cached.write("t", bytes);
  const onRead = vi.fn();
  void cached.read("t", 0, bytes.length).then(onRead);
  await vi.advanceTimersByTimeAsync(50);
  expect(onRead).toHaveBeenCalledWith(bytes);
});
