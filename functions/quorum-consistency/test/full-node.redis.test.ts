import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useBareRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { COLLECTION_DELAY_MS } from "../../../shared/protocols/quorum-consistency/collect-tombstones.ts";
import { nodeKeys } from "../../../shared/protocols/quorum-consistency/redis/node-keys.ts";
import { Fixture, NODES } from "./fixture.ts";

const [large, small] = [useBareRedis(), useBareRedis()];

describe("a full node that cannot catch up", () => {
  it("still has its tombstones collected", async ({ expect }) => {
    const databases = NODES.map((id) => [id, (id === "node-3" ? small : large).port] as const);
    const fixture = new Fixture(new Map(databases), memorySql());
    await fixture.settle();
    await fixture.put("deleted", "1");
    await small.direct.config("SET", "maxmemory", 1);
    await fixture.put("missed", "1");
    await fixture.put("deleted", null);
    expect(await fixture.held("missed")).toEqual(["1", "1", null]);
    expect(await fixture.held("deleted")).toEqual([null, null, null]);
    const record = nodeKeys("test", "node-3").record("deleted");
    expect(await small.direct.exists(record)).toBe(1);

    fixture.keeper.deleted(0, Date.now());
    fixture.laterMs = 2 * COLLECTION_DELAY_MS;
    expect(await fixture.unhurriedRound()).toMatchObject({ isBlocked: true });
    expect(await small.direct.exists(record)).toBe(0);
  });
});
