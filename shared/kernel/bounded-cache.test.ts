import * as fc from "fast-check";
import { describe, it } from "vitest";
import { boundedCache } from "./bounded-cache.ts";

describe("a bounded cache", () => {
  it("retains an entry for exactly its TTL", ({ expect }) => {
    const cache = boundedCache<string>({ entriesMax: 2, ttlMs: 100 });
    cache.set("a", "1", 0);
    expect([cache.get("a", 99), cache.get("a", 100), cache.get("a", 99)]).toEqual([
      "1",
      undefined,
      undefined,
    ]);
  });

  it("removes the oldest entry when it is full", ({ expect }) => {
    const cache = boundedCache<number>({ entriesMax: 2, ttlMs: 100 });
    cache.set("a", 1, 0);
    cache.set("b", 2, 0);
    cache.set("a", 3, 1);
    cache.set("c", 4, 1);
    expect([cache.get("a", 1), cache.get("b", 1), cache.get("c", 1)]).toEqual([3, undefined, 4]);
  });

  it("removes the oldest entries until a new one fits into its bytes", ({ expect }) => {
    const cache = boundedCache<number>({ entriesMax: 9, ttlMs: 100, bytesMax: 10 });
    const kept = () => [..."abcde"].filter((key) => cache.get(key, 0) !== undefined).join("");
    for (const key of "aabc") cache.set(key, 0, 0, 3);
    expect(kept()).toBe("abc");
    cache.set("d", 0, 0, 7);
    cache.set("e", 0, 0, 11);
    expect(kept()).toBe("cd");
  });

  it("removes nothing when an entry is set again", ({ expect }) => {
    const cache = boundedCache<number>({ entriesMax: 2, ttlMs: 100 });
    cache.set("a", 1, 0);
    cache.set("b", 2, 0);
    cache.set("b", 3, 1);
    expect([cache.get("a", 1), cache.get("b", 1)]).toEqual([1, 3]);
  });

  it("ignores entries from the future after the clock was set back", ({ expect }) => {
    const cache = boundedCache<string>({ entriesMax: 2, ttlMs: 100 });
    cache.set("a", "1", 1_000);
    expect([cache.get("a", 1_000), cache.get("a", 999)]).toEqual(["1", undefined]);
  });

  it("removes a deleted entry", ({ expect }) => {
    const cache = boundedCache<number>({ entriesMax: 2, ttlMs: 100 });
    cache.set("a", 1, 0);
    cache.delete("a");
    expect(cache.get("a", 0)).toBeUndefined();
  });

  it("never has more entries than its limit, nor an outdated value", async ({ expect }) => {
    const key = fc.constantFrom("a", "b", "c", "d", "e");
    await fc.assert(
      fc.property(fc.array(fc.tuple(key, fc.nat(20))), (sets) => {
        const cache = boundedCache<number>({ entriesMax: 3, ttlMs: 50 });
        const last = new Map<string, { value: number; atMs: number }>();
        let nowMs = 0;
        sets.forEach(([name, stepMs], value) => {
          nowMs += stepMs;
          cache.set(name, value, nowMs);
          last.set(name, { value, atMs: nowMs });
          const held = [...last.keys()].filter((item) => cache.get(item, nowMs) !== undefined);
          expect(held.length).toBeLessThanOrEqual(3);
          for (const item of held) {
            expect(cache.get(item, nowMs)).toBe(last.get(item)?.value);
            expect(nowMs - (last.get(item)?.atMs ?? 0)).toBeLessThan(50);
          }
        });
      }),
    );
  });
});
