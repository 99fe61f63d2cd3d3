import { beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { InMemoryRing, NODES } from "./in-memory-ring.ts";

const HOUR_MS = 3_600_000;

let ring: InMemoryRing;

beforeEach(async () => {
  ring = new InMemoryRing(memorySql());
  for (let at = 0; at < 20; at += 1) await ring.put(`key-${at}`, "1");
  await ring.advanceTime(60_000);
  ring.reset();
});

const spent = () => ({ calls: ring.calls, rows: ring.rows, alarms: ring.alarms });

describe("a ring with data", () => {
  it("costs nothing while it is unused", async ({ expect }) => {
    ring.evict();
    await ring.advanceTime(24 * HOUR_MS);
    expect(spent()).toEqual({ calls: 0, rows: 0, alarms: 0 });
  });

  it("costs only the calls of its reads when it is used occasionally", async ({ expect }) => {
    const reads = (2 * HOUR_MS) / 25_000;
    for (let read = 0; read < reads; read += 1) {
      ring.evict();
      expect(await ring.get("key-1")).toBe("1");
      await ring.advanceTime(25_000);
    }
    expect(spent()).toEqual({ calls: 2 * reads, rows: 0, alarms: 0 });
  });

  it("wakes up once to remove a deleted key", async ({ expect }) => {
    await ring.put("key-1", null);
    expect(spent()).toEqual({ calls: 3, rows: 1, alarms: 0 });
    ring.evict();
    const before = ring.records();
    await ring.advanceTime(15 * 60_000);
    expect(ring.records()).toBe(before - NODES.length);
    // The second round finds nothing to do.
    expect(ring.alarms).toBe(2);
    expect(ring.calls).toBeLessThan(20);
    ring.reset();
    await ring.advanceTime(24 * HOUR_MS);
    expect(spent()).toEqual({ calls: 0, rows: 0, alarms: 0 });
  });
});

describe("a node that fails", () => {
  it("is replaced as leader as soon as a request has failed", async ({ expect }) => {
    ring.down.add(ring.leaderOf("key-1"));
    const startedMs = ring.nowMs;
    await ring.put("key-1", "2");
    expect(ring.nowMs - startedMs).toBeLessThan(1_000);
    expect(await ring.get("key-1")).toBe("2");
  });

  it("is probed less and less often, but immediately when a request reaches it", async ({
    expect,
  }) => {
    const node = ring.leaderOf("key-1");
    ring.down.add(node);
    await ring.put("key-1", "2");
    await ring.advanceTime(2 * HOUR_MS);
    ring.reset();
    for (let minute = 0; minute < 60; minute += 1) {
      ring.evict();
      await ring.get("key-1");
      await ring.advanceTime(60_000);
    }
    expect(ring.alarms).toBeGreaterThan(3);
    expect(ring.alarms).toBeLessThan(8);
    ring.down.delete(node);
    await ring.put("key-1", "3");
    await ring.advanceTime(10_000);
    expect(ring.leaderOf("key-1")).toBe(node);
    ring.reset();
    await ring.advanceTime(24 * HOUR_MS);
    expect(spent()).toEqual({ calls: 0, rows: 0, alarms: 0 });
  });

  it("receives the writes that it has missed, even if its outage went unnoticed", async ({
    expect,
  }) => {
    const leader = ring.leaderOf("key-1");
    const [node = ""] = NODES.filter((one) => one !== leader);
    ring.down.add(node);
    await ring.put("key-1", "2");
    ring.down.delete(node);
    await ring.advanceTime(1_000);
    expect(ring.isAlike("key-1")).toBe(true);
  });
});

describe("nodes that never return", () => {
  it.for([1, 2, 3])(
    "cost nothing after a while when the ring is unused: %i of 3",
    async (away, { expect }) => {
      for (const node of NODES.slice(0, away)) ring.down.add(node);
      await ring.put("key-1", "2").catch(() => {});
      await ring.advanceTime(3 * HOUR_MS);
      expect(ring.alarms).toBeLessThan(100);
      ring.reset();
      ring.evict();
      await ring.advanceTime(24 * HOUR_MS);
      expect(spent()).toEqual({ calls: 0, rows: 0, alarms: 0 });
      ring.down.clear();
      await ring.put("key-1", "3");
      await ring.advanceTime(HOUR_MS);
      expect([await ring.get("key-1"), ring.isAlike("key-1")]).toEqual(["3", true]);
    },
  );
});
