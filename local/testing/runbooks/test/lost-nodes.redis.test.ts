import type { Database } from "../database.ts";
import { type Deployment, mainRedis, redisNodes } from "../deployment.ts";
import { it, rehearse } from "../rehearse.ts";
import { KEYS, readKeys, writeKeys } from "../sample-keys.ts";

const ALL = KEYS.length;

/** Deploys the ring beside the quorum, on three databases, and writes the keys to both. */
async function deployNodes(app: Deployment): Promise<[Database, Database, Database]> {
  const [main, ...nodes] = await Promise.all([
    app.startRedis(),
    app.startRedis(),
    app.startRedis(),
    app.startRedis(),
  ]);
  await app.deploy({ ...mainRedis(main), REDIS_NODES: redisNodes(nodes) });
  await writeToBoth(app, "old");
  return nodes;
}

async function writeToBoth(app: Deployment, value: string): Promise<void> {
  const { ring, quorum } = app.client();
  await Promise.all([writeKeys(ring, value), writeKeys(quorum, value)]);
}

const empty = (...databases: Database[]) => Promise.all(databases.map((one) => one.restore([])));

rehearse("databases.md", "Lost nodes", (page) => {
  const ring = (app: Deployment) => app.json(page.command("GET /coordinator-ring"));
  const recover = (app: Deployment) => app.json(page.command("recover"));
  async function repair(app: Deployment) {
    const { operation } = await app.json(page.command("repair"));
    return () => app.json(page.command("operations", { OPERATION: operation }));
  }

  it("continues from the third node, and from one node's backup", async ({ app, expect }) => {
    const [first, second] = await deployNodes(app);
    await expect.poll(await repair(app)).toMatchObject({ state: "done" });
    await expect.poll(() => ring(app)).toMatchObject({ copying: 0 });
    const backup = await first.backUp();
    await empty(first, second);

    const read = (pattern: string) => () => app.json(`kv GET /${pattern}/keys/${KEYS[0]}`);
    await expect.poll(read("coordinator-ring")).toMatchObject({ code: "too_few_replicas" });
    await expect.poll(read("quorum-consistency")).toMatchObject({ code: "too_few_nodes" });
    expect(await app.client().lock("report", () => "ran")).toBe("ran");
    await expect.poll(() => ring(app)).toMatchObject({ lost: 256 });
    await expect.poll(() => recover(app)).toMatchObject({ lost: 0 });
    expect(await recover(app)).toMatchObject({ lost: 0 });
    await expect.poll(() => readKeys(app.client().ring)).toEqual({ old: ALL });
    await expect.poll(() => ring(app)).toMatchObject({ copying: 0 });

    const tooEarly = await repair(app);
    expect(await tooEarly()).toMatchObject({ state: "running" });
    await first.restore(backup);
    await expect.poll(await repair(app)).toMatchObject({ state: "done" });
    await expect.poll(() => app.alerts()).toEqual([]);
    await expect.poll(() => readKeys(app.client().quorum)).toEqual({ old: ALL });
    await expect.poll(() => readKeys(app.client().ring)).toEqual({ old: ALL });
  });

  it("restores three empty nodes, without traffic", async ({ app, expect }) => {
    const nodes = await deployNodes(app);
    await expect.poll(() => ring(app)).toMatchObject({ copying: 0 });
    const backups = await Promise.all(nodes.map((node) => node.backUp()));
    await empty(...nodes);

    await expect.poll(() => ring(app)).toMatchObject({ lost: 256 });
    expect(await recover(app)).not.toMatchObject({ lost: 0 });
    await Promise.all(nodes.map((node, index) => node.restore(backups[index] ?? [])));
    await expect.poll(() => recover(app)).toMatchObject({ lost: 0 });
    await expect.poll(await repair(app)).toMatchObject({ state: "done" });

    await expect.poll(() => readKeys(app.client().ring)).toEqual({ old: ALL });
    await expect.poll(() => readKeys(app.client().quorum)).toEqual({ old: ALL });
  });

  it("accepts an older main Redis, without traffic", async ({ app, expect }) => {
    const main = await app.startRedis();
    await app.deploy(mainRedis(main));
    const kv = app.client();
    await writeToBoth(app, "old");
    await writeKeys(kv.shards, "old");
    const backup = await main.backUp();
    // The backup must predate an election, which adding a node causes.
    const { operation } = await app.json(`kv POST /coordinator-ring/nodes -d '{"id":"node-4"}'`);
    await expect
      .poll(() => app.json(`kv GET /coordinator-ring/operations/${operation}`))
      .toMatchObject({ state: "done" });
    await writeToBoth(app, "new");
    await main.restore(backup);

    await expect.poll(() => recover(app)).toMatchObject({ lost: 0 });
    for (const keys of [kv.ring, kv.quorum, kv.shards]) {
      await expect.poll(() => readKeys(keys)).toEqual({ old: ALL });
      await writeKeys(keys, "newest");
      await expect.poll(() => readKeys(keys)).toEqual({ newest: ALL });
    }
    expect(await ring(app)).toMatchObject({ lost: 0 });
  });
});

rehearse("databases.md", "Bootstrap", (page) => {
  it.for([
    ["coordinator-ring", "ring"],
    ["quorum-consistency", "quorum"],
  ] as const)("restarts %s after a node is gone", async ([PATTERN, name], { app, expect }) => {
    const [gone, second, third] = await deployNodes(app);
    await app.run(`npx edge-kv-patterns export --all backup --pattern ${PATTERN} --target $URL`);
    const keys = app.client()[name];
    await keys.set("since-the-export", "lost");
    await Promise.all([gone.loseDisk(), empty(second)]);

    const bootstrap = () => app.json(page.command("bootstrap", { PATTERN }));
    expect(await bootstrap()).toMatchObject({
      code: "would_lose_quorum",
      detail: expect.stringContaining("node-1"),
    });
    await app.deploy({ REDIS_NODES: redisNodes([await app.startRedis(), second, third]) });
    const { operation } = await bootstrap();
    await expect
      .poll(() => app.json(page.command("operations", { PATTERN, OPERATION: operation })))
      .toMatchObject({ state: "done" });
    await expect.poll(() => readKeys(keys)).toEqual({ missing: ALL });

    await writeKeys(keys, "new", KEYS.slice(0, 1));
    const restore = page.command("import", { "coordinator-ring": PATTERN });
    await app.run(restore);
    await app.run(restore);
    await expect.poll(() => readKeys(keys)).toEqual({ new: 1, old: ALL - 1 });
    expect(await keys.get("since-the-export")).toBeNull();
  });
});
