import { describe, it } from "vitest";
import { memorySql } from "../../local/testing/stores/memory-sql.ts";
import { SEQUENCES_PER_MS } from "../../shared/protocols/sharding-replica/sequence.ts";
import { NotConfigured } from "../runtime/not-configured.ts";
import { computeLagMs, shardStates } from "./shard-states.ts";
import { createFixture } from "./test/fixture.ts";

const NOW_MS = 1_000_000;
const at = (agoMs: number) => (NOW_MS - agoMs) * SEQUENCES_PER_MS;

describe("the lag of a replica", () => {
  it("is 0 when it has the last change of every stripe, however old that is", ({ expect }) => {
    const stripes = [at(60_000), at(5), 0];
    expect(computeLagMs(stripes, stripes, NOW_MS)).toBe(0);
  });

  it("is the age of its newest change when it lacks a change", ({ expect }) => {
    expect(computeLagMs([at(60_000), at(5)], [at(60_000), at(3_000)], NOW_MS)).toBe(3_000);
  });
});

describe("a shard that was removed and is no longer configured", () => {
  it("is listed as down", async ({ expect }) => {
    const redisNamed = () => {
      throw new NotConfigured("no such database");
    };
    const context = createFixture({ sql: memorySql(), shards: [], redisNamed }).isolate().request();
    const gone = { id: "gone", incarnation: 1, primary: "", replicas: [] };
    const map = { epoch: 1, shards: [gone], owners: [], since: [] };
    expect(await shardStates(context, { map, moving: [] })).toEqual([
      {
        id: "gone",
        slots: 0,
        primary: { state: "down", detail: expect.stringContaining("REDIS_SHARDS"), lagMs: null },
        replicas: [],
      },
    ]);
  });
});
