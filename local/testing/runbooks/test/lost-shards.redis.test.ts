import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { vi } from "vitest";
import type { Database } from "../database.ts";
import { type Deployment, mainRedis, redisShard } from "../deployment.ts";
import { Procedure } from "../procedures.ts";
import { it, rehearse } from "../rehearse.ts";
import { KEYS, readKeys, writeKeys } from "../sample-keys.ts";

const ALL = KEYS.length;
const GUARD = Procedure.of("databases.md", "Replicas");

const replicaOf = ({ port }: Database) => ["--replicaof", "127.0.0.1", String(port)];
const writeReplicasConf = ({ dir }: Database) =>
  writeFileSync(join(dir, "replicas.conf"), `${GUARD.quote(/`(user replica .+?)`/)}\n`);

/** Deploys `shard-1` on this database, and two more shards, and writes the keys. */
async function deployShards(app: Deployment, primary: Database, ...replicas: Database[]) {
  const [main, other] = await Promise.all([app.startRedis(), app.startRedis()]);
  const others = [redisShard("shard-2", main), redisShard("shard-3", other)];
  const listing = (...databases: [Database, ...Database[]]) => ({
    REDIS_SHARDS: [redisShard("shard-1", ...databases), ...others],
  });
  await app.deploy({ ...mainRedis(main), ...listing(primary, ...replicas) });
  await writeKeys(app.client().shards, "old");
  for (const replica of replicas) await untilCopied(primary, replica);
  return { listing, other };
}

async function untilCopied(primary: Database, replica: Database): Promise<void> {
  const mark = crypto.randomUUID();
  await primary.call("SET", "mark", mark);
  await vi.waitUntil(async () => (await replica.call("GET", "mark").catch(() => null)) === mark, {
    timeout: 30_000,
  });
}

/** The states of the primary and the replicas of `shard-1`. */
async function statesOf(app: Deployment, page: Procedure): Promise<string[]> {
  const [{ primary, replicas }] = (await app.json(page.command("GET"))).shards;
  return [primary, ...replicas].map(({ state }) => state);
}

rehearse("databases.md", "Promote a replica", (page) => {
  const failOver = (app: Deployment) => app.json(page.command(/failover$/, { ID: "shard-1" }));
  const acceptLoss = (app: Deployment) => app.json(page.command("acceptLoss", { ID: "shard-1" }));

  it.for([
    { situation: "a primary that is down", isDown: true, isReplica: true },
    { situation: "one whose provider forbids REPLICAOF", isDown: true, isReplica: false },
    { situation: "a healthy primary", isDown: false, isReplica: true },
  ])("replaces $situation", async ({ isDown, isReplica }, { app, expect }) => {
    const old = await app.startRedis();
    const promoted = await app.startRedis({ args: replicaOf(old), isReplica });
    const { listing } = await deployShards(app, old, promoted);
    const { shards } = app.client();
    if (isDown) {
      await old.kill();
      await expect.poll(() => statesOf(app, page)).toEqual(["down", "up"]);
    }

    if (!isReplica) await promoted.call("REPLICAOF", "NO", "ONE");
    if (isDown) expect(await failOver(app)).toMatchObject({ code: "may_lose_writes" });
    expect(await (isDown ? acceptLoss : failOver)(app)).toHaveProperty("promoted");
    expect(await failOver(app)).toMatchObject({ code: "no_candidate" });
    await expect.poll(() => statesOf(app, page)).toEqual(["up"]);
    await expect.poll(() => readKeys(shards)).toEqual({ old: ALL });
    await writeKeys(shards, "new");

    await promoted.start([]);
    await app.deploy(listing(promoted, old));
    await old.start(replicaOf(promoted));
    await expect.poll(() => statesOf(app, page)).toEqual(["up", "up"]);
    await expect.poll(() => readKeys(shards)).toEqual({ new: ALL });
    await writeKeys(shards, "newest");
  });
});

rehearse("databases.md", "Shards that lost data", (page) => {
  it("restores the database's backup, without traffic", async ({ app, expect }) => {
    const primary = await app.startRedis();
    await deployShards(app, primary);
    const backup = await primary.backUp();
    await primary.restore([]);
    await expect.poll(() => statesOf(app, page)).toEqual(["down"]);

    await primary.restore(backup);
    await expect.poll(() => statesOf(app, page)).toEqual(["up"]);
    await expect.poll(() => readKeys(app.client().shards)).toEqual({ old: ALL });
  });

  it("accepts the loss of a primary that guards its replica", async ({ app, expect }) => {
    const primary = await app.startRedis();
    writeReplicasConf(primary);
    await primary.start(["--include", join(primary.dir, "replicas*.conf")]);
    const login = ["--masteruser", "replica", "--masterauth", "PASSWORD"];
    const replica = await app.startRedis({ args: [...replicaOf(primary), ...login] });
    const { other } = await deployShards(app, primary, replica);
    await app.run("npx edge-kv-patterns export --all backup --target $URL");
    await primary.loseDisk();
    await primary.start();
    const { shards } = app.client();
    await expect.poll(() => readKeys(shards)).toHaveProperty("data_lost");
    await expect.poll(() => statesOf(app, page)).toEqual(["down", "up"]);

    const bootstrap = () => app.json(page.command("bootstrap"));
    await other.kill();
    expect(await bootstrap()).toMatchObject({ status: 503 });
    await other.start();
    expect((await bootstrap()).emptySlots).toBeCloseTo(1_024 / 3, -1);
    expect(await bootstrap()).toMatchObject({ emptySlots: 0 });
    expect(await readKeys(shards)).toHaveProperty("missing");
    await expect.poll(() => statesOf(app, page)).toEqual(["up", "down"]);

    writeReplicasConf(primary);
    await primary.start();
    await expect.poll(() => statesOf(app, page)).toEqual(["up", "up"]);

    await writeKeys(shards, "new", KEYS.slice(0, 6));
    await app.run(page.command("import"));
    await app.run(page.command("import"));
    await expect.poll(() => readKeys(shards)).toEqual({ new: 6, old: ALL - 6 });
    await untilCopied(primary, replica);
  });
});
