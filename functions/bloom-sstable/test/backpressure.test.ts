import { afterEach, describe, it, vi } from "vitest";
import { DEFAULT_SIZES } from "../../../durable-objects/bloom-sstable/size-settings.ts";
import { TestStore } from "../../../durable-objects/bloom-sstable/test/store.ts";
import type {
  StoreBatch,
  StoreWritten,
} from "../../../durable-objects/bloom-sstable/write-types.ts";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { patternsOf } from "../../library/patterns-of.ts";
import { bloomSstable } from "../index.ts";

/** `kv.store` in front of a Durable Object that handles writes and batches with the given function. */
function storeBehind(answer: (batch: StoreBatch) => Promise<StoreWritten>) {
  const applyBatch = async (batch: StoreBatch) => {
    return { kind: "answered", answer: await answer(batch) };
  };
  const env = { SSTABLE_STORE: { getByName: () => ({ write: applyBatch, applyBatch }) } };
  return patternsOf(bloomSstable)(env).store("load");
}

afterEach(() => {
  vi.useRealTimers();
});

describe("one writer that awaits each batch", () => {
  const KIB = 1_024;
  /** As in a real store, four batches fill a memtable. */
  const settings = {
    ...DEFAULT_SIZES,
    memtableBytes: 8 * KIB,
    tableBytes: 8 * KIB,
    level1Bytes: 32 * KIB,
    blockBytes: KIB / 2,
  };
  const keyOf = (number: number) => (Math.imul(number, 0x85ebca6b) >>> 0).toString(16);

  it("loads several levels without an error, even if the alarm never fires", async ({ expect }) => {
    const engine = new TestStore({ sql: nodeSql(), settings });
    const { state } = engine.lsm.internals;
    let flushedMost = 0;
    const store = storeBehind((batch) => {
      flushedMost = Math.max(flushedMost, state.levels[0]?.length ?? 0);
      return engine.lsm.writeBatch(batch);
    });
    const keys = Array.from({ length: 1_200 }, (_, number) => keyOf(number));
    const value = "x".repeat(1_000);
    for (let at = 0; at < keys.length; at += 2) {
      await store.batch(keys.slice(at, at + 2).map((key) => ({ put: { key, value } })));
    }
    expect(engine.lsm.internals.stalls).toBeGreaterThan(0);
    // Far from the hard stop at 20.
    expect(flushedMost).toBeLessThan(15);
    expect(state.levels.length).toBeGreaterThanOrEqual(4);
    expect((await engine.list("", null, keys.length)).map(([key]) => key)).toEqual(keys.toSorted());
  });
});

describe("a stall", () => {
  const STALLED = { kind: "stalled", retryAfterMs: 1_000, damage: null } as const;
  const WRITTEN = { kind: "written", version: "7", isCreated: false, isReplayed: false } as const;

  /** Sends a write with a deadline of 50 s, in virtual time. */
  async function duringStall(stallMs: number) {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date", "performance"] });
    const logged = spyOnLog("error");
    const startMs = Date.now();
    const store = storeBehind(async () => (Date.now() < startMs + stallMs ? STALLED : WRITTEN));
    const ended = store
      .set("a", 1, { deadlineMs: 50_000 })
      .catch((error: unknown) => error)
      .then((result) => ({ result, afterMs: Date.now() - startMs }));
    await vi.advanceTimersByTimeAsync(50_000);
    return { ...(await ended), logged: logged.mock.calls.flat() };
  }

  it("is waited out for as long as the deadline allows, and not logged", async ({ expect }) => {
    const { result, afterMs, logged } = await duringStall(45_000);
    expect([result, logged]).toEqual([{ version: "7" }, []]);
    expect(afterMs).toBeLessThan(47_000);
  });

  it("that outlasts the deadline is thrown and logged once", async ({ expect }) => {
    const { result, logged } = await duringStall(60_000);
    expect(result).toMatchObject({ code: "stalled", outcome: "not_applied" });
    expect(logged).toEqual([expect.stringContaining('"code":"stalled"')]);
  });
});
