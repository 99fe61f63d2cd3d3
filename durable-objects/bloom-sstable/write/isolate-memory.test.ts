import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { describe, it, vi } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { ByteCache } from "../storage/byte-cache.ts";
import { TestStore } from "../test/store.ts";
import { IsolateMemory, STORES_MEMORY_BYTES_MAX } from "./isolate-memory.ts";

setFlagsFromString("--expose-gc");
const collect: () => void = runInNewContext("gc");
const noFlush = async () => {};
const turn = () => new Promise((resolve) => setImmediate(resolve));

describe("an isolate that is nearly out of memory", () => {
  it("frees the caches of idle stores, so that a busy store can write", async ({ expect }) => {
    const ledger = new IsolateMemory();
    const cache = new ByteCache<string>(ledger.open(noFlush), STORES_MEMORY_BYTES_MAX);
    cache.set("block", "", 0.65 * STORES_MEMORY_BYTES_MAX);
    const other = ledger.open(noFlush);
    other.add(0.36 * STORES_MEMORY_BYTES_MAX);
    const store = new TestStore({ sql: nodeSql(), ledger });
    expect((await store.put("a", "1")).kind).toBe("written");
    expect(cache.counts.bytes).toBe(0);
    other.add(STORES_MEMORY_BYTES_MAX);
    expect((await store.put("a", "2")).kind).toBe("stalled");
  });

  it("does not count evicted stores after their garbage collection", async ({ expect }) => {
    const ledger = new IsolateMemory();
    const store = new TestStore({ sql: nodeSql(), ledger });
    ledger.open(noFlush).add(STORES_MEMORY_BYTES_MAX);
    expect((await store.put("a", "1")).kind).toBe("stalled");
    await turn();
    collect();
    expect((await store.put("a", "1")).kind).toBe("written");
  });

  it("counts only active stores where there is no WeakRef", ({ expect, onTestFinished }) => {
    vi.stubGlobal("WeakRef", undefined);
    vi.useFakeTimers({ toFake: ["Date"] });
    onTestFinished(() => void vi.useRealTimers().unstubAllGlobals());
    const ledger = new IsolateMemory();
    const [idle, busy] = [ledger.open(noFlush), ledger.open(noFlush)];
    idle.add(STORES_MEMORY_BYTES_MAX);
    expect(busy.pressure()).toBe(1);
    vi.setSystemTime(Date.now() + 60_000);
    busy.add(100);
    expect(ledger.bytes).toBe(100);
    idle.add(1);
    expect(ledger.bytes).toBe(STORES_MEMORY_BYTES_MAX + 101);
  });

  it("frees the expired write results of idle stores", async ({ expect }) => {
    let nowMs = 1_000_000;
    const ledger = new IsolateMemory();
    const open = () => new TestStore({ sql: nodeSql(), ledger, clock: () => nowMs });
    const [idle, busy] = [open(), open()];
    await idle.put("a", "1");
    nowMs += 60_000;
    ledger.open(noFlush).add(STORES_MEMORY_BYTES_MAX);
    expect((await busy.put("a", "1")).kind).toBe("stalled");
    const { account, state } = idle.lsm.internals;
    expect(account.bytes).toBe(state.unsortedBytes);
  });

  it("flushes idle stores, although their memtables are not full", async ({ expect }) => {
    const ledger = new IsolateMemory();
    const [idle, busy] = [0, 1].map(() => new TestStore({ sql: nodeSql(), ledger }));
    const others = Array.from({ length: 50 }, () => ledger.open(noFlush));
    for (const key of ["a", "b"]) await idle?.put(key, "x".repeat(250_000));
    others[0]?.add(STORES_MEMORY_BYTES_MAX - 400_000);
    expect((await busy?.put("a", "1"))?.kind).toBe("stalled");
    await turn();
    expect((await busy?.put("a", "1"))?.kind).toBe("written");
  });

  it("drops the memtables of other stores when one wakes, and restores them from their logs", async ({
    expect,
  }) => {
    const value = "x".repeat(500_000);
    const written = Array.from({ length: 12 }, () => new TestStore({ sql: nodeSql() }));
    for (const store of written) await store.put("a", value);
    const ledger = new IsolateMemory();
    const other = ledger.open(noFlush);
    other.add(0.65 * STORES_MEMORY_BYTES_MAX + 4_000_000);
    const stores = written.map((store) => store.restarted({ ledger }));
    expect(other.pressure()).toBe(0);
    expect(stores.flatMap(({ lsm }) => lsm.tables())).toEqual([]);
    const dropped = stores.filter(({ lsm }) => lsm.internals.account.unsortedBytes === 0);
    expect(dropped.length).toBeGreaterThan(3);

    const [read, listed, changed, flushed] = dropped as [
      TestStore,
      TestStore,
      TestStore,
      TestStore,
    ];
    expect(await read.get("a")).toBe(value);
    expect(await listed.list("", null, 5)).toEqual([["a", value]]);
    const op = { id: "batch", body: "", nonce: "" };
    const operations = [{ key: "b", content: null }];
    await changed.lsm.writeBatch({ operations, op, expiresAtMs: Date.now() + 60_000 });
    await flushed.lsm.flush();
    expect(other.pressure()).toBe(0);
    expect(flushed.lsm.tables()).toHaveLength(1);
    for (const store of [changed, flushed]) expect(await store.restarted().get("a")).toBe(value);
  });

  it("flushes the large stores one after another", async ({ expect }) => {
    const ledger = new IsolateMemory();
    const requested: string[] = [];
    let end = () => {};
    const accounts = ["a", "b", "small"].map((name) => {
      return ledger.open(() => {
        requested.push(name);
        return new Promise<void>((resolve) => {
          end = resolve;
        });
      });
    });
    for (const [place, account] of accounts.entries()) account.addUnsorted(place < 2 ? 5e6 : 1e3);
    for (let round = 0; round < 4; round += 1) {
      ledger.reclaim(0);
      ledger.reclaim(0);
      end();
      await turn();
    }
    expect(requested).toEqual(["a", "b", "a", "b"]);
  });

  it("flushes the next store when a flush fails or hangs", async ({ expect }) => {
    const ledger = new IsolateMemory();
    const requested: string[] = [];
    const accounts = [
      ledger.open(() => {
        requested.push("fails");
        return Promise.reject(new Error("no table can be written"));
      }),
      ledger.open(() => {
        requested.push("hangs");
        return new Promise(() => {});
      }),
    ];
    for (const account of accounts) account.addUnsorted(10e6);
    for (const nowMs of [0, 500, 1_000, 1_500, 2_000]) {
      ledger.reclaim(nowMs);
      await turn();
    }
    expect(requested).toEqual(["fails", "hangs", "fails"]);
  });
});
