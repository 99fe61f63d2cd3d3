import { describe, it } from "vitest";
import { useDirectRedis, useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { nodeKeys } from "../redis/node-keys.ts";
import { redisMaintenance } from "../redis/redis-maintenance.ts";

const redis = useDirectRedis(useTestStores("redis").redis);

describe("an identity probe of a node", () => {
  it("fails if the node accepts no writes, even if it can be read", async ({ expect }) => {
    const node = redisMaintenance({ keysOf: nodeKeys("probe"), redisOf: () => redis });
    expect(await node.identity("a")).toBeNull();
    const { identity } = await node.identify("a", "nonce");
    expect(await node.identity("a")).toEqual(identity);
    await redis.command(["CONFIG", "SET", "maxmemory", "1"]);
    await expect(node.identity("a")).rejects.toMatchObject({ storeCode: "OOM" });
    await redis.command(["CONFIG", "SET", "maxmemory", "0"]);
    await redis.command(["REPLICAOF", "127.0.0.1", "1"]);
    await expect(node.identity("a")).rejects.toMatchObject({ storeCode: "READONLY" });
    await redis.command(["REPLICAOF", "NO", "ONE"]);
    expect(await node.identity("a")).toEqual(identity);
  });
});
