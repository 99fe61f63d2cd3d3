import * as fc from "fast-check";
import { describe, it } from "vitest";
import type { ConsistencyLevel } from "../protocol/journey-meta.ts";
import type { Observation, ObservedInterval } from "../protocol/k6-output.ts";
import { checkHistory } from "./versioned-history.ts";

const seen = (
  kind: Observation["kind"],
  version: number,
  startMs: number,
  endMs: number,
  token = version,
): ObservedInterval => ({
  startMs,
  endMs,
  history: [{ kind, key: "k", version, token }],
});

const violations = (
  operations: readonly ObservedInterval[],
  complete = true,
  level: ConsistencyLevel = "fresh",
): readonly string[] => checkHistory(operations, level, complete)?.violations ?? [];

const operation = fc.record({
  kind: fc.constantFrom<Observation["kind"]>("read", "write"),
  key: fc.constantFrom("a", "b"),
  version: fc.nat({ max: 6 }),
  startMs: fc.nat({ max: 30 }),
  lasts: fc.nat({ max: 6 }),
});

type Drawn = typeof operation extends fc.Arbitrary<infer Value> ? Value : never;

const observed = ({ kind, key, version, startMs, lasts }: Drawn): ObservedInterval => ({
  startMs,
  endMs: startMs + lasts,
  history: [{ kind, key, version, token: 0 }],
});

const endedBefore = (earlier: Drawn, later: Drawn): boolean =>
  earlier.key === later.key && earlier.startMs + earlier.lasts < later.startMs;

describe("freshness of reads", () => {
  it("finds a read that is older than a write acknowledged before the read started", ({
    expect,
  }) => {
    const history = [seen("write", 1, 0, 1), seen("write", 2, 2, 4), seen("read", 1, 5, 6)];
    expect(violations(history)).toEqual([
      "key k: a read returned version 1 after version 2 had been acknowledged",
    ]);
  });

  it("lets a read return the old or the new value of a write in progress", ({ expect }) => {
    for (const version of [1, 2]) {
      expect(
        violations([seen("write", 1, 0, 1), seen("write", 2, 3, 9), seen("read", version, 4, 5)]),
      ).toEqual([]);
    }
  });

  it("accepts either order of requests within the same millisecond", ({ expect }) => {
    expect(
      violations([seen("write", 1, 0, 1), seen("write", 2, 2, 5), seen("read", 1, 5, 6)]),
    ).toEqual([]);
  });

  it("finds a stale read even if a slow older write ended last", ({ expect }) => {
    const history = [seen("write", 3, 0, 2), seen("write", 2, 0, 8), seen("read", 2, 10, 11)];
    expect(violations(history)).toHaveLength(1);
  });

  it("finds one version with two values", ({ expect }) => {
    const history = [seen("write", 1, 0, 1, 7), seen("read", 1, 2, 3, 8)];
    expect(violations(history)).toEqual(["key k: version 1 has two different values"]);
  });

  it("finds two writes with the same version and different values", ({ expect }) => {
    expect(violations([seen("write", 1, 0, 1, 7), seen("write", 1, 2, 3, 8)])).toHaveLength(1);
  });

  it("finds a version that no write produced, unless a write got no response", ({ expect }) => {
    const history = [seen("write", 1, 0, 1), seen("read", 5, 2, 3)];
    expect(violations(history)).toEqual([
      "key k: a read returned version 5, which no write produced",
    ]);
    expect(violations(history, false)).toEqual([]);
  });

  it("checks nothing if a journey records no history", ({ expect }) => {
    expect(checkHistory([{ startMs: 0, endMs: 1, history: [] }], "fresh", true)).toBeNull();
  });

  it("agrees with a brute-force comparison of reads and writes on random histories", async ({
    expect,
  }) => {
    await fc.assert(
      fc.property(fc.array(operation, { maxLength: 25 }), (drawn) => {
        const stale = drawn.some(
          (read) =>
            read.kind === "read" &&
            drawn.some(
              (write) =>
                write.kind === "write" && endedBefore(write, read) && write.version > read.version,
            ),
        );
        expect(violations(drawn.map(observed), false).length > 0).toBe(stale);
      }),
    );
  });
});

describe("linearizability", () => {
  // A write is in progress from 2 to 20. One reader sees it, but the next reader does not.
  const inversion = [
    seen("write", 1, 0, 1),
    seen("write", 2, 2, 20),
    seen("read", 2, 5, 6),
    seen("read", 1, 8, 9),
  ];

  it("is violated by a read that returns an older version than an earlier read, even before the write has ended", ({
    expect,
  }) => {
    expect(violations(inversion, true, "fresh")).toEqual([]);
    expect(violations(inversion, true, "linearizable")).toEqual([
      "key k: a read returned version 1 after version 2 had been read or acknowledged",
    ]);
  });

  it("allows concurrent reads to return either version", ({ expect }) => {
    const [first, write] = inversion;
    if (!first || !write) throw new Error("the inversion begins with two writes");
    const overlapping = [first, write, seen("read", 2, 5, 8), seen("read", 1, 7, 9)];
    expect(violations(overlapping, true, "linearizable")).toEqual([]);
  });

  it("is violated by a write whose version is not higher than one read earlier", ({ expect }) => {
    const early = [seen("write", 1, 0, 1), seen("read", 2, 3, 4), seen("write", 2, 6, 7)];
    expect(violations(early, true, "linearizable")).toEqual([
      "key k: a write got version 2 after version 2 had been read or acknowledged",
    ]);
    expect(violations(early, true, "fresh")).toEqual([]);
  });

  it("agrees with a brute-force comparison of all operations on random histories", async ({
    expect,
  }) => {
    await fc.assert(
      fc.property(fc.array(operation, { maxLength: 25 }), (drawn) => {
        const disordered = drawn.some((later) =>
          drawn.some(
            (earlier) =>
              endedBefore(earlier, later) &&
              (later.kind === "read"
                ? earlier.version > later.version
                : earlier.version >= later.version),
          ),
        );
        expect(violations(drawn.map(observed), false, "linearizable").length > 0).toBe(disordered);
      }),
    );
  });

  it("is not required of patterns that guarantee less than fresh reads", ({ expect }) => {
    const stale = [seen("write", 1, 0, 1), seen("write", 2, 2, 4), seen("read", 1, 5, 6)];
    expect(violations(stale, true, "session")).toEqual([]);
    expect(violations(stale, true, "eventual")).toEqual([]);
    expect(violations([...stale, seen("read", 1, 7, 8, 9)], true, "eventual")).toHaveLength(1);
  });
});
