import { describe, it } from "vitest";
import { boundedCache } from "../../shared/kernel/bounded-cache.ts";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { seededRandom } from "../../shared/kernel/seeded-random.ts";
import type { MappedShard } from "../../shared/protocols/sharding-replica/shard-map.ts";
import { LATENCY_CACHE } from "./context.ts";
import { chooseReplica, startTiming } from "./replica-choice.ts";

const shardOf = (replicas: readonly string[], primary: string | null = "p"): MappedShard => ({
  id: "a",
  incarnation: 1,
  primary,
  replicas,
});

function isolate() {
  let nowMs = 0;
  const clock = () => nowMs;
  const sleep = async () => {};
  const attempts = { deadline: deadlineAfter(clock, 1_000), clock, random: seededRandom(1), sleep };
  const measures = { attempts, loads: boundedCache<number>(LATENCY_CACHE) };
  const took = (shard: MappedShard, replica: string | null, ms: number) => {
    const measure = startTiming(measures, shard, replica);
    nowMs += ms;
    measure.succeeded();
  };
  const chosen = (shard: MappedShard, from: "replica" | "any") => {
    const counts = new Map<string | null, number>();
    for (let index = 0; index < 1_000; index += 1) {
      const replica = chooseReplica(measures, shard, from);
      counts.set(replica, (counts.get(replica) ?? 0) + 1);
    }
    return counts;
  };
  return { took, chosen };
}

describe("the replica that a read queries", () => {
  it("is the only one if there is one, and the primary if there is none", ({ expect }) => {
    const { chosen } = isolate();
    expect([...chosen(shardOf(["r"]), "replica").keys()]).toEqual(["r"]);
    expect([...chosen(shardOf([]), "replica").keys()]).toEqual([null]);
    expect([...chosen(shardOf(["r"], null), "any").keys()]).toEqual(["r"]);
  });

  it("is usually the faster one, but sometimes the slower one", ({ expect }) => {
    const { took, chosen } = isolate();
    const shard = shardOf(["fast", "slow"]);
    for (let index = 0; index < 10; index += 1) {
      took(shard, "fast", 2);
      took(shard, "slow", 40);
    }
    const counts = chosen(shard, "replica");
    expect(counts.get("fast")).toBeGreaterThan(700);
    expect(counts.get("slow")).toBeGreaterThan(200);
    for (let index = 0; index < 20; index += 1) took(shard, "fast", 200);
    expect(chosen(shard, "replica").get("slow")).toBeGreaterThan(700);
  });

  it("can be the primary with read=any", ({ expect }) => {
    const counts = isolate().chosen(shardOf(["r"]), "any");
    expect([...counts.values()].every((count) => count > 400)).toBe(true);
  });
});
