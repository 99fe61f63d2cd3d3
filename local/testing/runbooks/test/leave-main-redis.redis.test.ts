import { awaitRefill, countCopies, migrate, retrying } from "../database-changes.ts";
import { mainRedis, redisNodes, redisShard } from "../deployment.ts";
import { Procedure } from "../procedures.ts";
import { it, rehearse } from "../rehearse.ts";
import { KEYS, readKeys, writeKeys } from "../sample-keys.ts";

const nodePage = Procedure.of("databases.md", "Move a node");
const shardPage = Procedure.of("databases.md", "Add or remove a shard");

rehearse("databases.md", "Move keys out of the main Redis", (page) => {
  it("leaves no key of the ring, the quorum or the shards there", async ({ app, expect }) => {
    const main = await app.startRedis();
    await app.deploy(mainRedis(main));
    const kv = app.client();
    const all = [kv.ring, kv.quorum, kv.shards].map(retrying);
    for (const keys of all) await writeKeys(keys, "old");
    await main.call("SET", "main:other", "kept");
    const health = () => app.run(page.command("health"));
    expect(await health()).toMatch(/REDIS_NODES.*REDIS_SHARDS/);

    const nodes = [main, main, main];
    const oldShards = ["shard-1", "shard-2", "shard-3"].map((id) => redisShard(id, main));
    await app.deploy({ REDIS_NODES: redisNodes(nodes), REDIS_SHARDS: oldShards });
    expect(await health()).toMatch(/REDIS_NODES.*REDIS_SHARDS/);

    for (const index of nodes.keys()) {
      nodes[index] = await app.startRedis();
      await app.deploy({ REDIS_NODES: redisNodes(nodes) });
      await awaitRefill({ app, expect }, nodePage);
    }

    const added = redisShard("shard-4", await app.startRedis());
    await app.deploy({ REDIS_SHARDS: [...oldShards, added] });
    await migrate({ app, expect }, shardPage, shardPage.command('"id"'));
    for (const { id } of oldShards)
      await migrate({ app, expect }, shardPage, shardPage.command("DELETE", { ID: id }));
    expect(await health()).toMatch(/REDIS_SHARDS/);
    await app.deploy({ REDIS_SHARDS: [added] });
    expect(await health()).not.toMatch(/REDIS_NODES|REDIS_SHARDS/);

    for (const pattern of [/match `(.+?)`/, /match `.+?` and `(.+?)`/]) {
      const leftovers = await main.call("KEYS", page.quote(pattern));
      await main.call("DEL", ...[leftovers].flat().map(String));
    }
    expect(await countCopies(main, "*")).toBe(0);
    for (const keys of all) expect(await readKeys(keys)).toEqual({ old: KEYS.length });
    expect(await main.call("GET", "main:other")).toBe("kept");
  });
});
