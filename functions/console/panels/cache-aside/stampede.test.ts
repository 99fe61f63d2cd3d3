import { describe, it } from "vitest";
import { evaluateStampede, parseSource, READERS, type Source } from "./stampede.ts";

const stampede = (first: readonly Source[], tookMs = 5, readers = READERS) => ({
  results: Array.from({ length: readers }, (_, index) => ({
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
      ].map(parseSource),
    ).toEqual(["cached", "cached", "cached", "loaded", "direct", "failed"]);
  });
});

describe("the check of a stampede", () => {
  it("waits for all readers, and accepts exactly one database query", ({ expect }) => {
    expect(evaluateStampede(stampede(["loaded"], 5, READERS - 1))).toBeNull();
    expect(evaluateStampede(stampede(["loaded"]))).toBe("one");
  });

  it("detects two queries, or none", ({ expect }) => {
    expect(evaluateStampede(stampede(["loaded", "loaded"]))).toBe("broken");
    expect(evaluateStampede(stampede([]))).toBe("broken");
  });

  it("tolerates more queries if the first load was slow or the cache is down", ({ expect }) => {
    expect(evaluateStampede(stampede(["loaded", "loaded"], 1_600))).toBe("slow");
    expect(evaluateStampede(stampede(["direct", "direct"]))).toBe("no_cache");
    expect(evaluateStampede(stampede(["failed", "direct"]))).toBe("no_price");
  });
});
