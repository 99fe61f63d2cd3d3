import { describe, it } from "vitest";
import { READERS, type Source, sourceOf, verdictOn } from "./stampede.ts";

const rush = (first: readonly Source[], tookMs = 5, readers = READERS) => ({
  answers: Array.from({ length: readers }, (_, index) => ({
    source: first[index] ?? ("cached" as const),
    tookMs,
  })),
});

describe("where a price came from", () => {
  it("is what the service says", ({ expect }) => {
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

describe("the check of a rush", () => {
  it("waits for all readers, and accepts one that asked the database", ({ expect }) => {
    expect(verdictOn(rush(["loaded"], 5, READERS - 1))).toBeNull();
    expect(verdictOn(rush(["loaded"]))).toBe("one");
  });

  it("notices a second one, and none", ({ expect }) => {
    expect(verdictOn(rush(["loaded", "loaded"]))).toBe("broken");
    expect(verdictOn(rush([]))).toBe("broken");
  });

  it("knows when more may ask: the first one took too long, or there is no cache", ({ expect }) => {
    expect(verdictOn(rush(["loaded", "loaded"], 1_600))).toBe("slow");
    expect(verdictOn(rush(["direct", "direct"]))).toBe("no_cache");
    expect(verdictOn(rush(["failed", "direct"]))).toBe("no_price");
  });
});
