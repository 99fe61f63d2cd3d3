import { describe, it } from "vitest";
import { READERS, type Source, sourceOf, verdictOn } from "./stampede.ts";

const rush = (first: readonly Source[], tookMs = 5, readers = READERS) => ({
  answers: Array.from({ length: readers }, (_, index) => ({
    source: first[index] ?? ("cached" as const),
    tookMs,
  })),
});

describe("the source of a price", () => {
  it("follows the Cache-Status header", ({ expect }) => {
    expect(
      [
        "edge-kv; hit; ttl=58",
        "edge-kv; fwd=stale; ttl=-3",
        "edge-kv; fwd=miss; collapsed; ttl=60",
        "edge-kv; fwd=miss; ttl=60",
        "edge-kv; fwd=bypass; detail=redis_unavailable; ttl=0",
        null,
      ].map(sourceOf),
    ).toEqual(["cached", "cached", "cached", "loaded", "direct", "failed"]);
  });
});

describe("the check of a stampede", () => {
  it("waits for all readers, and accepts exactly one database query", ({ expect }) => {
    expect(verdictOn(rush(["loaded"], 5, READERS - 1))).toBeNull();
    expect(verdictOn(rush(["loaded"]))).toBe("one");
  });

  it("detects two queries, or none", ({ expect }) => {
    expect(verdictOn(rush(["loaded", "loaded"]))).toBe("broken");
    expect(verdictOn(rush([]))).toBe("broken");
  });

  it("tolerates more queries if the first load was slow or the cache is down", ({ expect }) => {
    expect(verdictOn(rush(["loaded", "loaded"], 1_600))).toBe("slow");
    expect(verdictOn(rush(["direct", "direct"]))).toBe("no_cache");
    expect(verdictOn(rush(["failed", "direct"]))).toBe("no_price");
  });
});
