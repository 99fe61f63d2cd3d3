import { describe, expect, it } from "vitest";
import { describeReplicas, describeShards, type Shard } from "./shards.ts";

const UP = { state: "up", lagMs: 0 } as const;

const shard = (id: string, ...replicas: readonly Partial<Shard["primary"]>[]): Shard => ({
  id,
  state: "active",
  slots: 512,
  primary: UP,
  replicas: replicas.map((replica) => ({ id: `${id}-replica`, ...UP, ...replica })),
});

describe("the shards in words", () => {
  it.for([
    [[{ lagMs: 20 }], "in sync"],
    [[{}, { lagMs: 3_000 }], "3 s behind"],
    [[{}, { lagMs: null }], "lag unknown"],
    [[{ state: "down" }], "down"],
    [[], null],
  ] as const)("describe the replicas %j as %s", ([replicas, text]) => {
    expect(describeReplicas(shard("a", ...replicas))).toBe(text);
  });

  it("say that each shard has a replica only if each has one that works", () => {
    expect(describeShards([shard("a", {}), shard("b", {})])).toContain("Each has a replica");
    for (const alone of [shard("b"), shard("b", { state: "down" })])
      expect(describeShards([shard("a", {}), alone])).toMatch(
        /databases\. b has no working replica/,
      );
  });

  it("name only the shards that lag", () => {
    expect(describeShards([shard("a", {}), shard("b", { lagMs: 3_000 })])).toContain("lags on b.");
  });
});
