import { writeFileSync } from "node:fs";
import {
  callKv,
  countCopies,
  countLarge,
  makeFull,
  migrate,
  rejection,
  retrying,
  writeLarge,
} from "../database-changes.ts";
import { type Deployment, mainRedis, redisShard } from "../deployment.ts";
import { Procedure } from "../procedures.ts";
import { it, rehearse } from "../rehearse.ts";
import { KEYS, readKeys, writeKeys } from "../sample-keys.ts";
import { startSelfHosted } from "../self-hosted.ts";

const INTACT = { old: KEYS.length };
const shardsOf = (app: Deployment) => retrying(app.client().shards);
const promotion = Procedure.of("databases.md", "Promote a replica");

rehearse("databases.md", "Add or remove a shard", (page) => {
  async function stateOf(app: Deployment, id: string) {
    const { shards } = await callKv(app, page.command(/GET \S+shards$/));
    return shards.find((shard: { id: string }) => shard.id === id)?.state;
  }

  /** Writes keys to `shard-1`, and then lists an empty `shard-4` after it. */
  async function setUp(app: Deployment) {
    const [old, added] = await Promise.all([app.startRedis(), app.startRedis()]);
    const listed = [redisShard("shard-1", old), redisShard("shard-4", added)];
    await app.deploy({ ...mainRedis(await app.startRedis()), REDIS_SHARDS: listed.slice(0, 1) });
    await writeKeys(shardsOf(app), "old");
    await app.deploy({ REDIS_SHARDS: listed });
    return { old, added };
  }

  it("replaces a shard without traffic", async ({ app, expect }) => {
    const { old, added } = await setUp(app);
    expect(await stateOf(app, "shard-4")).toBeUndefined();
    await migrate({ app, expect }, page, page.command('"id"'));
    expect(await callKv(app, page.command('"id"'))).toMatchObject({ code: "already_member" });
    expect(await stateOf(app, "shard-4")).toBe("active");

    expect(await stateOf(app, "shard-1")).toBe("active");
    await migrate({ app, expect }, page, page.command("DELETE", { ID: "shard-1" }));
    await app.deploy({ REDIS_SHARDS: [redisShard("shard-4", added)] });
    await old.loseDisk();
    expect(await stateOf(app, "shard-1")).toBe("out");
    expect(await readKeys(shardsOf(app))).toEqual(INTACT);
    expect(await app.alerts()).toEqual([]);
  });

  it("rolls back a migration that has stalled", async ({ app, expect }) => {
    const { added } = await setUp(app);
    const progress = () => callKv(app, page.command(/latest$/));
    await added.kill();
    await callKv(app, page.command('"id"'));
    await expect.poll(progress).toMatchObject({ trouble: expect.stringMatching(/shard-4/) });
    expect(await stateOf(app, "shard-4")).toBe("joining");
    await writeKeys(shardsOf(app), "new");

    expect(await callKv(app, page.command("rollback"))).toHaveProperty("migration");
    await callKv(app, page.command("rollback"));
    await expect.poll(progress).toMatchObject({ phase: "rolled_back" });
    expect(await stateOf(app, "shard-4")).toBe("out");
    expect(await readKeys(shardsOf(app))).toEqual({ new: KEYS.length });
  });

  it("frees space in a full database", async ({ app, expect }) => {
    const { old, added } = await setUp(app);
    await writeLarge(shardsOf(app));
    await makeFull(old);
    const write = () => rejection(app, "PUT /sharding-replica/keys/more -d 1");
    await expect.poll(write).toBe("redis_unavailable");

    await migrate({ app, expect }, page, page.command('"id"'));
    expect(await stateOf(app, "shard-4")).toBe("active");
    const copies = await Promise.all([old, added].map((one) => countCopies(one, "*")));
    expect(copies.reduce((sum, count) => sum + count)).toBe(KEYS.length);
    expect(await countLarge(shardsOf(app))).toBe(KEYS.length);
    await writeKeys(shardsOf(app), "new");
  });
});

rehearse("databases.md", "Shards", (page) => {
  it("moves a healthy shard by promoting its replica", async ({ app, expect, onTestFinished }) => {
    const primary = await app.startRedis();
    const lines = ["dir /data", "appendonly yes", "appendfsync always"];
    const follow = `replicaof 127.0.0.1 ${primary.port}`;
    const replica = await startSelfHosted({ app, onTestFinished }, [...lines, follow]);
    const REDIS_SHARDS = [redisShard("shard-1", primary, replica)];
    await app.deploy({ ...mainRedis(await app.startRedis()), REDIS_SHARDS });
    await writeKeys(shardsOf(app), "old");

    const failover = promotion.command(/failover$/, { ID: "shard-1" });
    const lostAtMost = JSON.parse(`{${page.quote(/`("writes".+?)`/)}}`);
    expect(await callKv(app, failover)).toMatchObject({ promoted: "replica-1", lostAtMost });
    await callKv(app, failover);
    await writeKeys(shardsOf(app), "new", KEYS.slice(1));
    await replica.start(lines);
    await app.deploy({ REDIS_SHARDS: [redisShard("shard-1", replica)] });
    await primary.loseDisk();
    await expect.poll(() => readKeys(shardsOf(app))).toEqual({ old: 1, new: KEYS.length - 1 });
  });
});

rehearse("databases.md", "Replicas", (page) => {
  /** The code in the second cell of the table's row for this file. */
  const linesOf = (file: string) =>
    [...page.quote(new RegExp(`\\| ${file} \\|(.+)`)).matchAll(/`(.+?)`/g)].map(([, line = ""]) =>
      line.replace(/PASSWORD|…/, (placeholder) => (placeholder === "…" ? "admin" : "secret")),
    );

  it("keeps the keys when the primary restarts empty", async ({ app, expect, onTestFinished }) => {
    const rehearsal = { app, onTestFinished };
    const primary = await startSelfHosted(rehearsal, linesOf("The primary's `redis.conf`"));
    const follow = `replicaof 127.0.0.1 ${primary.port}`;
    const replica = await startSelfHosted(rehearsal, [
      ...linesOf("Each replica's `redis.conf`"),
      follow,
    ]);
    const REDIS_SHARDS = [redisShard("shard-1", primary, replica)];
    await app.deploy({ ...mainRedis(await app.startRedis()), REDIS_SHARDS });
    await writeKeys(shardsOf(app), "old");
    const replicaState = async () =>
      (await callKv(app, page.command("kv GET"))).shards[0].replicas[0].state;
    expect(await replicaState()).toBe("down");

    const file = page.quote(/\| `\/data(\/.+?)` \|/);
    writeFileSync(primary.dir + file, `${linesOf(`\`/data${file}\``).join("\n")}\n`);
    await primary.start();
    await expect.poll(replicaState).toBe("up");

    await primary.loseDisk();
    await primary.start();
    await expect.poll(primary.hasRejectedLogin).toBe(true);
    const failover = promotion.command("acceptLoss", { ID: "shard-1" });
    expect(await callKv(app, failover)).toMatchObject({ promoted: "replica-1" });
    expect(await readKeys(shardsOf(app))).toEqual(INTACT);
  });
});
