import { beforeEach, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { placeOf } from "./fixture.ts";
import { InMemoryRing, NODES } from "./in-memory-ring.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

let ring: InMemoryRing;

/** Names of keys in the partition of `key`. */
function namesBeside(key: string): () => string {
  const { partition } = placeOf(key);
  let number = 0;
  return () => {
    do number += 1;
    while (placeOf(`${number}`).partition !== partition);
    return `${number}`;
  };
}

beforeEach(async () => {
  ring = new InMemoryRing(memorySql());
  await ring.put("stays", "1");
  await ring.advanceTime(MINUTE_MS);
  ring.reset();
});

const spent = () => ({ calls: ring.calls, rows: ring.rows, alarms: ring.alarms });

describe("a value that expires", () => {
  it("never reappears once a reader has seen it expire, even if the next leader's clock is behind", async ({
    expect,
  }) => {
    const leader = ring.leaderOf("key");
    ring.aheadMs.set(leader, 5_000);
    await ring.put("key", "1", MINUTE_MS);
    await ring.advanceTime(MINUTE_MS - 1_000);
    expect(await ring.get("key")).toBe("1");
    await ring.advanceTime(1_000);
    expect(await ring.get("key")).toBeUndefined();
    ring.down.add(leader);
    expect(await ring.get("key")).toBeUndefined();
    await ring.put("other", "1");
    expect(ring.leaderOf("key")).not.toBe(leader);
    expect(await ring.get("key")).toBeUndefined();
  });

  it("stays alive while the queried node considers it alive, unless a reader has seen it expire", async ({
    expect,
  }) => {
    const leader = ring.leaderOf("key");
    ring.aheadMs.set(leader, 5_000);
    await ring.put("key", "1", MINUTE_MS);
    await ring.advanceTime(MINUTE_MS + 1_000);
    ring.down.add(leader);
    expect(await ring.get("key")).toBe("1");
    await ring.advanceTime(5_000);
    expect(await ring.get("key")).toBeUndefined();
  });

  it("is reported missing in one round trip when the clocks of all nodes are past its expiry", async ({
    expect,
  }) => {
    await ring.put("key", "1", MINUTE_MS);
    await ring.advanceTime(MINUTE_MS);
    ring.reset();
    expect(await ring.get("key")).toBeUndefined();
    expect(ring.calls).toBe(5);
    ring.reset();
    expect(await ring.get("key")).toBeUndefined();
    expect(ring.calls).toBe(2);
    await ring.put("key", "2", MINUTE_MS);
    await ring.advanceTime(MINUTE_MS + 10_000);
    ring.reset();
    expect(await ring.get("key")).toBeUndefined();
    expect(ring.calls).toBe(2);
  });

  it("frees its memory without a reader, and the ring is idle before and after", async ({
    expect,
  }) => {
    const before = ring.records();
    await ring.put("key", "1", DAY_MS);
    expect(spent()).toEqual({ calls: 3, rows: 1, alarms: 0 });
    ring.evict();
    ring.reset();
    await ring.advanceTime(DAY_MS);
    expect(ring.records()).toBe(before + NODES.length);
    // One sweep, and a second round that finds nothing to do.
    expect(ring.alarms).toBeLessThanOrEqual(2);
    await ring.advanceTime(DAY_MS / 8);
    expect(ring.records()).toBe(before);
    expect(ring.alarms).toBeLessThanOrEqual(4);
    expect(ring.calls).toBeLessThan(40);
    ring.reset();
    await ring.advanceTime(100 * DAY_MS);
    expect(spent()).toEqual({ calls: 0, rows: 0, alarms: 0 });
  });

  it("does not cause a sweep every few minutes while values expire one after another", async ({
    expect,
  }) => {
    const nextKey = namesBeside("key");
    for (let at = 0; at < 3 * DAY_MS; at += 10 * MINUTE_MS) {
      await ring.put(nextKey(), "1", 10 * 60 * MINUTE_MS);
      await ring.advanceTime(10 * MINUTE_MS);
    }
    // One sweep per hour, which is a tenth of a value's lifetime.
    expect(ring.alarms).toBeLessThan(3 * 24 * 2);
    expect(ring.records()).toBeLessThan(NODES.length * 6 * 13);
    await ring.advanceTime(DAY_MS);
    expect(ring.records()).toBe(NODES.length);
  });

  it("does not cause a sweep every few minutes while readers find one value after another expired", async ({
    expect,
  }) => {
    const nextKey = namesBeside("key");
    const keys: string[] = [];
    const HOURS = 10;
    for (let minute = 0; minute < 2 * HOURS * 60; minute += 1) {
      if (minute === HOURS * 60) ring.reset();
      const key = nextKey();
      keys.push(key);
      await ring.put(key, "1", HOURS * 60 * MINUTE_MS);
      // The value has only just expired, so the first reader stores a tombstone.
      const missed = keys[minute - HOURS * 60];
      if (missed !== undefined) expect(await ring.get(missed)).toBeUndefined();
      await ring.advanceTime(MINUTE_MS);
    }
    // Less than one sweep per half hour, each with a second round that finds nothing to do.
    expect(ring.alarms).toBeLessThan(HOURS * 2 * 2);
    expect(ring.records()).toBeLessThan(NODES.length * (HOURS + 2) * 60);
    await ring.advanceTime(DAY_MS);
    expect(ring.records()).toBe(NODES.length);
  });

  it("frees its memory once a reader has seen it expire, even if its writer's report was lost", async ({
    expect,
  }) => {
    const before = ring.records();
    ring.isReportLost = true;
    await ring.put("key", "1", DAY_MS);
    ring.isReportLost = false;
    await ring.advanceTime(DAY_MS);
    expect(await ring.get("key")).toBeUndefined();
    expect(ring.records()).toBe(before + NODES.length);
    await ring.advanceTime(DAY_MS / 8);
    expect(ring.records()).toBe(before);
  });
});
